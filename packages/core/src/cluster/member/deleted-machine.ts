/** What people are told about a node whose cloud machine was deleted. The status, alerts, fences and `aether why` all use these words. */
import * as Schema from "effect/Schema";
import type { World } from "../../kernel/world.ts";
import { listKeptVolumes } from "../../storage/volume/state.ts";
import { agentLifecycle, agents } from "../agent/state.ts";
import { cloudInstances, deletedAtVendor, type CloudInstanceRow } from "../cloud-instance/state.ts";
import { members } from "./state.ts";
import { recoveryRemedy } from "./recovery-remedy.ts";

export const DeletedMachine = Schema.Struct({
  summary: Schema.String,
  next: Schema.Struct({ when: Schema.String, command: Schema.String }),
});
export type DeletedMachine = typeof DeletedMachine.Type;

/** Undefined unless the node is to stay, and no new machine is on its way. */
export function describeDeletedMachine(world: World, node: string): DeletedMachine | undefined {
  const machine = world.get(cloudInstances, node)?.row;
  if (machine?.why !== deletedAtVendor || machine.replacing === true || !isMissed(world, machine)) return undefined;
  return { summary: `the machine of ${node} was deleted at ${machine.provider}`, next: chooseNextStep(world, node) };
}

function isMissed(world: World, machine: CloudInstanceRow): boolean {
  if (machine.agent === undefined) return world.get(members, machine.node)?.row.left === false;
  const agent = world.get(agents, machine.node)?.row;
  return agent !== undefined && agentLifecycle(agent) === "active";
}

/** Data comes first. */
function chooseNextStep(world: World, node: string): DeletedMachine["next"] {
  const recovery = recoveryRemedy(world, node);
  const lost = listKeptVolumes(world, node);
  if (recovery !== undefined && (lost.some(({ row }) => row.replica?.copy) || hasPeerInPool(world, node)))
    return { when: "to bring its data back on other nodes", command: recovery.command };
  const mirrored = lost.find(({ row }) => row.drbd !== undefined);
  if (mirrored !== undefined)
    return { when: "to see the other copies of its volume", command: `aether volume show ${mirrored.id}` };
  return { when: "to give the node a new machine", command: `aether node replace ${node}` };
}

/** A restore needs a node to run on. Without one, the new machine comes first. */
function hasPeerInPool(world: World, node: string): boolean {
  const pool = world.get(agents, node)?.row.profile.pool;
  return world.by(agents, "contact", "reachable").some(({ row }) => row.profile.pool === pool && row.duty === "on-duty");
}
