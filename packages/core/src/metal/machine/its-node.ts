/** A machine's node: draining it, what forbids giving it up, and giving it up. */
import { AgentDrainCancelled, AgentDrainStarted, AgentLeft, AgentShutdownStarted } from "../../cluster/agent/events.ts";
import type { AgentRow } from "../../cluster/agent/state.ts";
import { isDrained } from "../../cluster/agent/transitions.ts";
import { describeDisruption, disruptionOf, takeBudget } from "../../cluster/disruption/state.ts";
import { quorumShortfall } from "../../fencing/fence/guards.ts";
import { volumesErasedWith } from "../../cluster/member/removal-risks.ts";
import { members } from "../../cluster/member/state.ts";
import type { Rejection } from "../../kernel/command.ts";
import { withDiskKept } from "../../cluster/consent/shapes.ts";
import { consentRefusal } from "../../storage/consent/text.ts";
import { findStakesOfDisk } from "../../storage/consent/volume.ts";
import { placements } from "../../workloads/placement/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import type { MachineTx } from "./transaction.ts";
import { command, type Verb, type Wait } from "./waits.ts";

export const nodeOf = (tx: MachineTx): string => tx.row.assignment?.node ?? "";

/** The agent with the machine's key, until it has left. Another host may have the name by now. */
export function agentOf(tx: MachineTx): AgentRow | undefined {
  const agent = tx.row.agentKey === null ? undefined : tx.agentNamed(nodeOf(tx));
  return agent?.key === tx.row.agentKey && !agent.left ? agent : undefined;
}

export function isHeard(tx: MachineTx): boolean {
  const agent = agentOf(tx);
  return agent?.contact === "reachable" && !agent.revoked;
}

export function isOnDuty(tx: MachineTx): boolean {
  const agent = agentOf(tx);
  return agent?.duty === "on-duty" && !agent.revoked;
}

export function isNodeDrained(tx: MachineTx): boolean {
  const agent = agentOf(tx);
  return agent !== undefined && isDrained(agent.duty);
}

export const isMember = (tx: MachineTx): boolean => tx.world.get(members, nodeOf(tx))?.row.left === false;

const isSpeakingMember = (tx: MachineTx): boolean =>
  isMember(tx) && tx.world.get(members, nodeOf(tx))?.row.contact === "reachable";

/**
 * Why the quorum cannot spare this node's member, or null. It is checked again after the drain, because a drained member still votes, and
 * the drain's check counted only the others.
 */
export const shortfallWithout = (tx: MachineTx): string | null =>
  isSpeakingMember(tx) ? quorumShortfall(tx.world, nodeOf(tx), "stop") : null;

/** How long the disruption budget is taken for. That is ample: the agent reboots at once, and the rows show it within seconds. */
const noticedMs = 600_000;

/** Takes the budget for disruptions if a member is to go down, or says why it cannot yet. */
export function disruptMember(tx: MachineTx): Wait | null {
  if (!isSpeakingMember(tx)) return null;
  const held = disruptionOf(tx.world);
  const why = held === undefined ? shortfallWithout(tx) : describeDisruption(held);
  if (why !== null) return { for: `the other members: ${why}`, next: "aether cluster status" };
  const by = (tx.row.request?.by ?? tx.actor).replace(/^\w+:/, "");
  tx.events.push(...takeBudget(tx.world, { purpose: "reboot", node: nodeOf(tx), by, until: tx.now + noticedMs }));
  return null;
}

/** A member is not drained here: its agent follows the member's duty, whose rule protects the quorum. */
export function drainNode(tx: MachineTx, reason: string): void {
  if (!isOnDuty(tx) || isMember(tx)) return;
  tx.addForAgent(AgentDrainStarted.of(nodeOf(tx), { reason, evacuates: tx.world.countBy(placements, "node", nodeOf(tx)) > 0 }));
}

export function undrainNode(tx: MachineTx): void {
  if (isNodeDrained(tx) && agentOf(tx)?.revoked === false && !isMember(tx))
    tx.addForAgent(AgentDrainCancelled.of(nodeOf(tx), {}));
}

/** Why work may still run on it, or null. */
export function workLeft(tx: MachineTx, verb: Verb): Wait | null {
  const agent = agentOf(tx);
  if (agent === undefined || agent.revoked || agent.duty === "joining" || agent.duty === "decommissioned") return null;
  if (agent.duty === "on-duty") return { for: `a drain of node ${nodeOf(tx)}`, next: `aether node drain ${nodeOf(tx)}` };
  return agent.contact === "reachable"
    ? { for: `the drain of node ${nodeOf(tx)}`, next: `aether node show ${nodeOf(tx)}` }
    : { for: `the drain of node ${nodeOf(tx)}, which does not answer`, next: forced(tx, verb) };
}

/** Why data would be lost with its disks, or null. */
export function dataLeft(tx: MachineTx, verb: Verb): Wait | null {
  const [first, ...more] = agentOf(tx) === undefined ? [] : volumesErasedWith(tx.world, nodeOf(tx));
  if (first === undefined) return null;
  return {
    for: `another copy of volume ${nameOfVolume(tx.world, first)}${more.length > 0 ? ` and ${more.length} more` : ""}, or its deletion`,
    next: forced(tx, verb),
  };
}

/** Why `force` may not give up its volumes, or null. */
export function volumeConsentRefusal(tx: MachineTx, verb: Verb, confirmed: readonly string[] = []): Rejection | null {
  if (agentOf(tx) === undefined) return null;
  const stakes = findStakesOfDisk(tx.world, nodeOf(tx));
  return consentRefusal(verb === "retire-unwiped" ? withDiskKept(stakes) : stakes, confirmed);
}

const forced = (tx: MachineTx, verb: Verb): string => `${command(tx, verb)} --force --reason TEXT`;

/** The old key is refused from now on. */
export function dismissAgent(tx: MachineTx, reason: string): void {
  const node = nodeOf(tx);
  const agent = agentOf(tx);
  if (agent === undefined) return;
  const confirmed = agent.duty === "decommissioned" || agent.report === null;
  if (agent.duty !== "shutting-down") tx.addForAgent(AgentShutdownStarted.of(node, { forced: !confirmed, reason }));
  tx.addForAgent(AgentLeft.of(node, { confirmed }));
}
