import { effectiveFenceLevels } from "../../cluster/fence-levels/effective-levels.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import {
  ChangeChassisVlans,
  OrderChassisChange,
  RecordChassis,
  ReleaseChassisVlans,
  RemoveChassis,
  SetChassis,
} from "./commands.ts";
import * as events from "./events.ts";
import { range, rangesText } from "./ranges.ts";
import { chassisTable, claimedOn, managedSlots, nodesIn, sorted, wantedIn, without, type ChassisRow } from "./state.ts";

const chassisMax = 200;

export const noSuchChassis = (id: string): Rejection =>
  reject("not_found", `there is no chassis ${id}`, "see: aether machine chassis list");

const lenovoVlans = reject(
  "conflict",
  "Aether cannot set VLANs in a Lenovo chassis: it has no driver for the Flex System switches (ENOS)",
  "add the VLANs to the internal ports on the switch itself",
);

export const chassisRules = [
  SetChassis.decidedBy((world, { id, manager }) => {
    const row = world.get(chassisTable, id)?.row;
    if (isSameJson(row?.manager, manager)) return { events: [events.ChassisCheckRequested.of(id, {})] };
    return managerFault(world, id, row, manager) ?? { events: [events.ChassisSet.of(id, { manager })] };
  }),
  ChangeChassisVlans.decidedBy((world, { id, slots, add, remove }) => {
    const row = world.get(chassisTable, id)?.row;
    if (row === undefined) return noSuchChassis(id);
    if (row.manager.vendor === "lenovo") return lenovoVlans;
    if (row.manager.ports.length === 0 && add.length > 0)
      return reject(
        "conflict",
        `chassis ${id} has no ports for VLANs`,
        `name them: aether machine chassis set ${id} --ports NAME,NAME`,
      );
    const changes = sorted(slots)
      .map((slot) => ({ slot, vlans: sorted([...without(wantedIn(row, slot), remove), ...add]) }))
      .filter(({ slot, vlans }) => !isSameJson(vlans, wantedIn(row, slot)));
    if (changes.some(({ vlans }) => vlans.length > events.vlansMax))
      return reject("too_large", `a slot has at most ${events.vlansMax} VLANs`, `see: aether machine chassis show ${id}`);
    if (changes.length === 0) return { events: [events.ChassisCheckRequested.of(id, {})] };
    return { events: changes.map((change) => events.ChassisVlansWanted.of(id, change)) };
  }),
  RemoveChassis.decidedBy((world, { id, force }) => {
    const row = world.get(chassisTable, id)?.row;
    if (row === undefined) return noSuchChassis(id);
    const use = force ? null : (vlansIn(row) ?? fencedBy(world, id));
    if (use !== null)
      return reject("conflict", `chassis ${id} ${use}`, `change that first, or: aether machine chassis remove ${id} --force`);
    return { events: [events.ChassisRemoved.of(id, {})] };
  }),
  OrderChassisChange.decidedBy((world, { id, order, slot, trunk, add, remove }) => {
    const row = world.get(chassisTable, id)?.row;
    if (row?.order !== order || without(remove, claimedOn(row, slot, trunk)).length > 0) return { events: [] };
    return { events: [events.ChassisChangeOrdered.of(id, { slot, trunk, add, remove })], answer: true };
  }),
  ReleaseChassisVlans.decidedBy((world, { id, slot, trunk, vlans }) => ({
    events: world.get(chassisTable, id) === undefined ? [] : [events.ChassisVlansReleased.of(id, { slot, trunk, vlans })],
  })),
  RecordChassis.decidedBy((world, { id, seen }) => {
    const row = world.get(chassisTable, id)?.row;
    return { events: row?.order !== seen.order || isSameJson(row.seen, seen) ? [] : [events.ChassisObserved.of(id, { seen })] };
  }),
];

function managerFault(world: World, id: string, row: ChassisRow | undefined, manager: events.Manager): Rejection | null {
  const { vendor, url, enclosure, ports } = manager;
  if (vendor === "lenovo" && ports.length > 0) return lenovoVlans;
  for (const {
    id: other,
    row: { manager: theirs },
  } of world.all(chassisTable))
    if (other !== id && theirs.url === url && theirs.enclosure === enclosure)
      return reject("conflict", `that enclosure is chassis ${other} already`, `see: aether machine chassis show ${other}`);
  if (row === undefined)
    return world.count(chassisTable) < chassisMax
      ? null
      : reject("too_large", `a cluster has at most ${chassisMax} chassis`, "remove one first; see: aether machine chassis list");
  if (row.claims.length === 0 || (vendor === row.manager.vendor && row.manager.ports.every((port) => ports.includes(port))))
    return null;
  return reject(
    "conflict",
    `chassis ${id} ${vlansIn(row)}, which would stay behind`,
    `remove them first; see: aether machine chassis show ${id}`,
  );
}

const vlansIn = (row: ChassisRow): string | null =>
  managedSlots(row).length === 0 ? null : `has Aether's VLANs in slot ${rangesText(managedSlots(row))}`;

function fencedBy(world: World, id: string): string | null {
  const nodes = range(1, events.slotsMax).flatMap((slot) => nodesIn(world, id, slot));
  const node = nodes.find((one) => effectiveFenceLevels(world, one).some(({ type }) => type === "chassis"));
  return node === undefined ? null : `is a fence level of node ${node}`;
}
