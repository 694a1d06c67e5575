import { canonicalJson } from "../kernel/canonical-json.ts";
import { reject, type Decision, type Rejection } from "../kernel/command.ts";
import type { World } from "../kernel/world.ts";
import { LockFencing, SetFenceLevels, UnlockFencing } from "./commands.ts";
import { FencingRemoved, FencingSet, type Fencing } from "./events.ts";
import { fencings, isNode, isProvided, keyOf } from "./state.ts";

const undeclared: Fencing = { levels: null, key: null, lock: null };

export const fencingRules = [
  SetFenceLevels.decidedBy((world, { id, levels }) =>
    isNode(world, id) && !isProvided(world, id) && levels?.some(({ type }) => type === "provider") === true
      ? reject("conflict", `the cluster's provider cannot switch node ${id} off`, "declare its BMC or its outlets instead")
      : change(world, id, { levels, key: levels === null ? null : keyOf(world, id) }),
  ),
  LockFencing.decidedBy((world, { id, because }, { actor }) => change(world, id, { lock: { by: actor.name, because } })),
  UnlockFencing.decidedBy((world, { id }) => change(world, id, { lock: null })),
];

export const noSuchNode = (node: string): Rejection =>
  reject("not_found", `there is no node ${node}`, "aether node list shows the nodes");

function change(world: World, id: string, changes: Partial<Fencing>): Decision {
  const before = world.get(fencings, id)?.row;
  if (before === undefined && !isNode(world, id)) return noSuchNode(id);
  const fencing = { ...undeclared, ...before, ...changes };
  if (canonicalJson(fencing) === canonicalJson(before ?? undeclared)) return { events: [] };
  return {
    events: [fencing.levels === null && fencing.lock === null ? FencingRemoved.of(id, {}) : FencingSet.of(id, { fencing })],
  };
}
