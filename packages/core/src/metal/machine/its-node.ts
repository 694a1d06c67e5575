/** A machine's node: draining it, what forbids giving it up, and giving it up. */
import { AgentDrainCancelled, AgentDrainStarted, AgentLeft, AgentShutdownStarted } from "../../cluster/agent/events.ts";
import type { AgentRow } from "../../cluster/agent/state.ts";
import { isDrained } from "../../cluster/agent/transitions.ts";
import { describeDisruption, disruptionOf, takeBudget } from "../../cluster/disruption/state.ts";
import { quorumShortfall } from "../../fencing/fence/guards.ts";
import { volumesOn } from "../../cluster/member/holdings.ts";
import { members } from "../../cluster/member/state.ts";
import { placements } from "../../workloads/placement/state.ts";
import type { Draft } from "./draft.ts";
import { command, type Verb, type Wait } from "./waits.ts";

export const nodeOf = (d: Draft): string => d.row.assignment?.node ?? "";

/** The agent with the machine's key, until it has left. Another box may have the name by now. */
export function agentOf(d: Draft): AgentRow | undefined {
  const agent = d.row.agentKey === null ? undefined : d.agentNamed(nodeOf(d));
  return agent?.key === d.row.agentKey && !agent.left ? agent : undefined;
}

export function isHeard(d: Draft): boolean {
  const agent = agentOf(d);
  return agent?.contact === "reachable" && !agent.revoked;
}

export function isOnDuty(d: Draft): boolean {
  const agent = agentOf(d);
  return agent?.duty === "on-duty" && !agent.revoked;
}

export function isNodeDrained(d: Draft): boolean {
  const agent = agentOf(d);
  return agent !== undefined && isDrained(agent.duty);
}

export const isMember = (d: Draft): boolean => d.world.get(members, nodeOf(d))?.row.left === false;

const isSpeakingMember = (d: Draft): boolean => isMember(d) && d.world.get(members, nodeOf(d))?.row.contact === "reachable";

/** A drained member still votes, and the quorum that allowed its drain was one of the others alone. */
export const shortfallWithout = (d: Draft): string | null =>
  isSpeakingMember(d) ? quorumShortfall(d.world, nodeOf(d), "stop") : null;

/** The agent reboots at once, and the rows show that within seconds. */
const noticedMs = 600_000;

/** Takes the budget for disruptions if a member is to go down, or says why it cannot yet. */
export function disruptMember(d: Draft): Wait | null {
  if (!isSpeakingMember(d)) return null;
  const held = disruptionOf(d.world);
  const why = held === undefined ? shortfallWithout(d) : describeDisruption(held);
  if (why !== null) return { for: `the other members: ${why}`, next: "aether cluster status" };
  const by = (d.row.request?.by ?? d.actor).replace(/^\w+:/, "");
  d.events.push(...takeBudget(d.world, { purpose: "reboot", node: nodeOf(d), by, until: d.now + noticedMs }));
  return null;
}

/** The agent of a member follows that member's duty, which guards the quorum. */
export function drainNode(d: Draft, reason: string): void {
  if (!isOnDuty(d) || isMember(d)) return;
  d.addForAgent(AgentDrainStarted.of(nodeOf(d), { reason, evacuates: d.world.countBy(placements, "node", nodeOf(d)) > 0 }));
}

export function undrainNode(d: Draft): void {
  if (isNodeDrained(d) && agentOf(d)?.revoked === false && !isMember(d)) d.addForAgent(AgentDrainCancelled.of(nodeOf(d), {}));
}

/** Why work may still run on it, or null. */
export function workLeft(d: Draft, verb: Verb): Wait | null {
  const agent = agentOf(d);
  if (agent === undefined || agent.revoked || agent.duty === "joining" || agent.duty === "decommissioned") return null;
  if (agent.duty === "on-duty") return { for: `a drain of node ${nodeOf(d)}`, next: `aether node drain ${nodeOf(d)}` };
  return agent.contact === "reachable"
    ? { for: `the drain of node ${nodeOf(d)}`, next: `aether node show ${nodeOf(d)}` }
    : { for: `the drain of node ${nodeOf(d)}, which does not answer`, next: forced(d, verb) };
}

/** Why data would be lost with its disks, or null. */
export function dataLeft(d: Draft, verb: Verb): Wait | null {
  const [first, ...more] = agentOf(d) === undefined ? [] : volumesOn(d.world, nodeOf(d));
  if (first === undefined) return null;
  return {
    for: `another copy of volume ${first}${more.length > 0 ? ` and ${more.length} more` : ""}, or its deletion`,
    next: forced(d, verb),
  };
}

const forced = (d: Draft, verb: Verb): string => `${command(d, verb)} --force --reason TEXT`;

/** The old key is refused from now on. */
export function dismissAgent(d: Draft, reason: string): void {
  const [node, agent] = [nodeOf(d), agentOf(d)];
  if (agent === undefined) return;
  const confirmed = agent.duty === "decommissioned" || agent.report === null;
  if (agent.duty !== "shutting-down") d.addForAgent(AgentShutdownStarted.of(node, { forced: !confirmed, reason }));
  d.addForAgent(AgentLeft.of(node, { confirmed }));
}
