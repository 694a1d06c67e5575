import { agents, agentLifecycle } from "../../cluster/agent/state.ts";
import {
  nodeOfMachine,
  machineOfNode,
  keyOf,
  declaringName,
  declaredFenceLevels,
  isProvided,
  isUnmatched,
} from "../../cluster/fence-levels/effective-levels.ts";
import { canonicalJson } from "../../kernel/canonical-json.ts";
import { reject, type Decision, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { placements } from "../../workloads/placement/state.ts";
import { LockFencing, RecordUuidMatch, SetFenceLevels, UnlockFencing } from "./commands.ts";
import { FenceDeviceCompared, FencingRemoved, FencingSet, type Fencing } from "./events.ts";
import { deviceAddresses, type FenceLevel } from "../../cluster/fence-levels/levels.ts";
import { declaredPart, fencings, isSwitchable } from "./state.ts";

const undeclared: Fencing = { levels: null, key: null, lock: null };

export const fencingRules = [
  SetFenceLevels.decidedBy((world, { id, levels }) =>
    isSwitchable(world, id) && !isProvided(world, id) && levels?.some(({ type }) => type === "provider") === true
      ? reject("conflict", `the cluster's provider cannot switch node ${id} off`, "declare its BMC or its outlets instead")
      : (checkSharedDevice(world, id, levels ?? []) ??
        change(world, id, { levels, key: levels === null ? null : keyOf(world, id) })),
  ),
  LockFencing.decidedBy((world, { id, because }, { actor }) => change(world, id, { lock: { by: actor.name, because } })),
  UnlockFencing.decidedBy((world, { id }) => change(world, id, { lock: null })),
  RecordUuidMatch.decidedBy((world, { id, key, device, uuid }) => {
    const owner = declaringName(world, id);
    if (owner === undefined || key !== keyOf(world, id)) return { events: [] };
    const isKnown = isUnmatched(world, id, device) === (uuid !== "same");
    return { events: isKnown ? [] : [FenceDeviceCompared.of(owner, { key, device, uuid })] };
  }),
];

export const noSuchNode = (node: string): Rejection =>
  reject("not_found", `there is no node ${node}`, "aether node list shows the nodes");

/** Refuses a fence device that another node uses. A fence through it would cut that healthy node's power, and take this for a proof. */
function checkSharedDevice(world: World, node: string, levels: readonly FenceLevel[]): Rejection | null {
  const own = [node, machineOfNode(world, node), nodeOfMachine(world, node)];
  for (const address of levels.flatMap(deviceAddresses)) {
    const other = world.by(fencings, "switch", address).find(({ id }) => !own.includes(id) && usesFenceLevels(world, id))?.id;
    if (other !== undefined)
      return reject(
        "conflict",
        `${address} is the fence device of node ${other}`,
        `correct the file, or first: aether fence levels ${other} --default`,
      );
  }
  return null;
}

function usesFenceLevels(world: World, node: string): boolean {
  const agent = world.get(agents, node)?.row;
  if (!isSwitchable(world, node) || declaredFenceLevels(world, node) === null) return false;
  return agent === undefined || agentLifecycle(agent) === "active" || world.countBy(placements, "node", node) > 0;
}

function change(world: World, id: string, changes: Partial<Fencing>): Decision {
  const row = world.get(fencings, id)?.row;
  const before = declaredPart(row ?? undeclared);
  if (row === undefined && !isSwitchable(world, id)) return noSuchNode(id);
  const fencing = { ...before, ...changes };
  if (canonicalJson(fencing) === canonicalJson(before)) return { events: [] };
  return {
    events: [fencing.levels === null && fencing.lock === null ? FencingRemoved.of(id, {}) : FencingSet.of(id, { fencing })],
  };
}
