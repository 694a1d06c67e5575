/** What the rows say of a target's node. Where it is a member, its duty is the member's. */
import { AgentDrainCancelled } from "../../cluster/agent/events.ts";
import { agentLifecycle, agents } from "../../cluster/agent/state.ts";
import { isDrained } from "../../cluster/agent/transitions.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { operationOfDrain } from "../../cluster/member/borrowed-drain.ts";
import { NodeDrainCancelled } from "../../cluster/member/events.ts";
import { members } from "../../cluster/member/state.ts";
import { dutyWord, type Duty } from "../../cluster/member/transitions.ts";
import { upgradeOf } from "../../cluster/upgrade/state.ts";
import { Guards } from "../../fencing/fence/guards.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { machines } from "../../metal/machine/state.ts";
import { reboots } from "../reboot/state.ts";
import type { Kind } from "./kind.ts";
import { operations, type TargetRow } from "./state.ts";

export const isMember = (world: World, node: string): boolean => world.get(members, node) !== undefined;
export const leaderOf = (world: World): string | undefined => theCluster(world)?.row.leader?.node;
const rowOf = (world: World, node: string) => (world.get(members, node) ?? world.get(agents, node))?.row;
export const dutyOf = (world: World, node: string): Duty => rowOf(world, node)?.duty ?? "shutting-down";
export const bootOf = (world: World, node: string): string => world.get(agents, node)?.row.report?.stamp.boot ?? "";

/** Whether the node's agent and its member, whichever it has, are both reachable. */
export const isInContact = (world: World, node: string): boolean =>
  [world.get(agents, node), world.get(members, node)].every((one) => one === undefined || one.row.contact === "reachable");

export const isLost = (world: World, { executor }: Pick<Kind, "executor">, node: string): boolean =>
  executor !== "member" && world.get(agents, node)?.row.contact === "lost";

/** Why the planned node is not in the cluster any more, or null. */
export function departureOf(world: World, { executor }: Pick<Kind, "executor">, { node, incarnation }: TargetRow): string | null {
  if (executor === "member") return world.get(members, node)?.row.left === false ? null : "it has left the cluster";
  const agent = world.get(agents, node)?.row;
  if (agent?.incarnation !== incarnation) return "another host has its name now";
  if (agentLifecycle(agent) === "active") return null;
  return agent.left ? "it has left the cluster" : "it was revoked";
}

/** Why the node's executor would not hear an order, or null. */
export function silenceOf(world: World, node: string, executor: Kind["executor"] = "agent"): string | null {
  const contact = (executor === "agent" ? world.get(agents, node) : world.get(members, node))?.row.contact ?? "unknown";
  return contact === "reachable" ? null : `its ${executor} is ${contact}`;
}

/** Why the node may not go down now. It is asked before the drain, and again before the order. */
export function findBlocker(world: World, node: string, executor: Kind["executor"] = "agent", staysUp = false): string | null {
  const duty = dutyOf(world, node);
  const silence = silenceOf(world, node, executor);
  if (duty !== "on-duty" && !isDrained(duty)) return `it is ${dutyWord(duty)}`;
  if (silence !== null) return silence;
  // An upgrade restarts members too, and neither it nor the operation would count the member that the other is about to stop.
  const upgrade = isMember(world, node) ? upgradeOf(world, theCluster(world)?.id ?? "") : null;
  if (upgrade?.state === "running") return `the upgrade to ${upgrade.to} has not ended`;
  return new Guards(world).holdOf(node, "operator", staysUp ? "restart" : "stop")?.evidence ?? null;
}

/** It is stored, also in backups: cluster/member/borrowed-drain.ts knows it by its form. */
export const drainReason = (world: World, operation: string): string =>
  `${world.get(reboots, operation) === undefined ? "operation" : "reboot"} ${operation}`;

/** An operation also takes over the drain that an earlier one of its kind has left to an operator. */
export function hasOwnDrain(world: World, { operation, node }: TargetRow): boolean {
  const row = rowOf(world, node);
  if (row === undefined || !isDrained(row.duty)) return false;
  return row.reason === drainReason(world, operation) || isDrainedBy(world, node, world.get(operations, operation)?.row.kind);
}

/** Whether an operation of this kind has drained the node. The drain that a reboot has left is not taken over. */
export function isDrainedBy(world: World, node: string, kind: string | undefined): boolean {
  const row = rowOf(world, node);
  const operation = row !== undefined && isDrained(row.duty) ? operationOfDrain(row.reason) : undefined;
  if (operation === undefined || world.get(reboots, operation) !== undefined) return false;
  return kind !== undefined && world.get(operations, operation)?.row.kind === kind;
}

/** Ends no drain but the operation's own. A member's agent follows by itself. */
export function endDrain(world: World, target: TargetRow): readonly DomainEvent[] {
  const { node } = target;
  if (!hasOwnDrain(world, target) || departureOf(world, {}, target) !== null) return [];
  // An operator has asked for something else meanwhile, which needs the drain.
  if (world.by(machines, "node", node).some(({ row }) => row.request !== null || row.phase === "failed")) return [];
  return [(isMember(world, node) ? NodeDrainCancelled : AgentDrainCancelled).of(node, {})];
}
