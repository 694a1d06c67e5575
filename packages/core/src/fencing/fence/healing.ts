/** The fence that comes before a lost node's machine is replaced (docs/internals/maintenance.md). */
import { AgentExpected, AgentLabelled } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { carriesAgent } from "../../cluster/cloud-instance/agent-machine.ts";
import { InstanceRemovalWanted } from "../../cluster/cloud-instance/events.ts";
import { cloudInstances, isDeleted, removedForHealing, type CloudInstanceRow } from "../../cluster/cloud-instance/state.ts";
import { reject } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { failedOverVolumesOn, volumesOn } from "../../cluster/member/removal-risks.ts";
import { members } from "../../cluster/member/state.ts";
import { hostKey, placements } from "../../workloads/placement/state.ts";
import { contactOf, incarnationOf } from "../../cluster/agent/contact.ts";
import { ReplaceFencedMachine, RequestHealingFence } from "./commands.ts";
import { FenceClosed, FenceRequested } from "./events.ts";
import { Guards } from "./guards.ts";
import { hasNewMachine } from "./review.ts";
import { fences, type FenceRow } from "./state.ts";
import { powers } from "../power/state.ts";
import { releaseNode } from "../../cluster/cloud-instance/release-node.ts";

export const healingRules = [
  RequestHealingFence.decidedBy((world, { id, because }, { at }) => {
    if (nextHealingStep(world, new Guards(world), id) !== "fence") return { events: [] };
    const closed = world.get(fences, id)?.row.state === "proven" ? [FenceClosed.of(id, { why: "unneeded" })] : [];
    const incarnation = incarnationOf(world, id);
    return { events: [...closed, FenceRequested.of(id, { cause: "healing", because, incarnation, notBefore: at })] };
  }),
  ReplaceFencedMachine.decidedBy((world, { id, attempt }) => {
    const machine = world.get(cloudInstances, id)?.row;
    const agent = world.get(agents, id)?.row;
    if (machine?.attempt === attempt && mayHealDeletedAgent(world, new Guards(world), machine))
      return { events: releaseNode(world, machine) };
    const instance = machine?.attempt === attempt && machine.state === "enrolled" ? machine.id : null;
    if (machine === undefined || instance === null || nextHealingStep(world, new Guards(world), id) !== "replace")
      return reject("stale", `the machine of ${id} may not be replaced now`);
    const removal = InstanceRemovalWanted.of(id, { attempt, instance, why: removedForHealing });
    if (agent === undefined || !carriesAgent(world, machine)) return { events: [removal] };
    return { events: [removal, AgentExpected.of(id, {}), AgentLabelled.of(id, { profile: agent.profile })] };
  }),
];

/** Volumes do not hold this back, because their disk is gone already. */
export const mayHealDeletedAgent = (world: World, guards: Guards, machine: CloudInstanceRow): boolean =>
  isDeleted(machine) &&
  carriesAgent(world, machine) &&
  contactOf(world, machine.node) === "lost" &&
  guards.holdOf(machine.node, "healing") === null;

/** `held`: by a guard, a volume, an operator or failed levels. `wait`: for the fence, or for the node's placements to end. */
export function nextHealingStep(world: World, guards: Guards, node: string): "fence" | "wait" | "held" | "start" | "replace" {
  const fence = world.get(fences, node)?.row;
  const incarnation = incarnationOf(world, node);
  const isLost = contactOf(world, node) === "lost" && (world.get(members, node)?.row.contact ?? "lost") === "lost";
  if (!isLost || fence?.state === "cancelled" || volumesOn(world, node).length > 0) return "held";
  // The fence is requested even if a guard will hold it, because the fence then shows the operator which guard that is.
  if (fence === undefined || fence.state === "closed") return "fence";
  if (guards.holdOf(node, "healing") !== null || (fence.proof === null && fence.rounds > 0)) return "held";
  if (fence.state !== "proven" || fence.incarnation !== incarnation || hasNewMachine(world, node, fence)) return "wait";
  if (incarnation !== null && world.countBy(placements, "movable", hostKey(node, incarnation)) > 0) return "wait";
  if (fence.proof?.by === "lease") return "fence";
  if (failedOverVolumesOn(world, node).length === 0) return "replace";
  // Its disk has the last writes before a failover, so it must not be deleted. Left off, it would be billed and do nothing.
  return mayStartAgain(world, node, fence) ? "start" : "held";
}

/** Once for each fence, and never a machine that a person has switched off or has declared off. */
function mayStartAgain(world: World, node: string, { cause, proof, requested }: FenceRow): boolean {
  if (cause === "operator" || proof?.by !== "provider") return false;
  const power = world.get(powers, node)?.row;
  return power === undefined || (power.action !== "off" && power.requested.index < requested.index);
}
