/**
 * Decides the commands about Raft members: who may come, go and pause, and when the cluster can spare one. Their stored noun is called `node`.
 *
 * A member's duty goes joining → on-duty → draining → decommissioned (shown as "drained") → shutting-down. A member that has left keeps the
 * duty shutting-down, with `left` set, until it is forgotten. A joining node is only expected until `hasJoined`: then it has an address.
 *
 * The first refusal wins. Most rules check in this order:
 * 1. Who asks: a node joins, rejoins and moves only under its own name (`forbidden`).
 * 2. The row exists (`not_found`), and has the member number that the command names (`stale`).
 * 3. The command is done already: `nothing` accepts it without an event, so that a repeated command does no harm.
 * 4. The duty allows the event (`illegal_transition`). transitions.ts has the table.
 * 5. The cluster can spare the node (`quorum_at_risk`).
 *
 * The data guard (registry.ts) wraps these rules: it may still refuse an accepted command, if volumes are at stake without consent.
 */
import { reject, nothing, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { theCluster } from "../cluster/state.ts";
import { MemberMinted } from "../cluster/events.ts";
import { budgetRefusal, disruptionBeside } from "../disruption/state.ts";
import { reasonToStore } from "./borrowed-drain.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { volumeRefusal, volumesOn } from "./removal-risks.ts";
import { mayVote, quorumWithout } from "./quorum.ts";
import { hasJoined, joinedMembers, members, type NodeRow } from "./state.ts";
import { contactEvent, dutyAfter, dutyWord } from "./transitions.ts";

const contactEvents = { NodeSuspected: events.NodeSuspected, NodeLost: events.NodeLost, NodeReturned: events.NodeReturned };
const joinFirstHint = "a node that is expected comes with JoinNode";

export const nodeRules = [
  commands.JoinNode.decidedBy(decideJoin),
  commands.RejoinNode.decidedBy(decideRejoin),
  commands.MoveNode.decidedBy(decideMove),
  commands.AdmitNode.decidedBy(decideAdmit),
  commands.DrainNode.decidedBy((world, { id, reason }, { actor }) => decideDrain(world, id, reasonToStore(actor, reason))),
  commands.CompleteDrain.decidedBy(decideCompleteDrain),
  commands.UndrainNode.decidedBy(decideUndrain),
  commands.ShutDownNode.decidedBy(decideShutDown),
  commands.RecordNodeLeft.decidedBy(decideRecordLeft),
  commands.ForgetNode.decidedBy(decideForget),
  commands.RecordContact.decidedBy(decideContact),
];

/**
 * Gives an expected node its address, and answers with the member number that its row has reserved. The duty stays joining.
 * A repeated join is refused, because a number belongs to one disk.
 */
export function decideJoin(world: World, command: typeof commands.JoinNode.Type, context: DecideContext): Decision {
  const row = otherNodeRefusal(command.id, context) ?? requireRow(world, command.id);
  if ("rejected" in row) return row;
  const { member } = row;
  if (!row.left && hasJoined(row)) {
    const message = `node ${row.name} has joined already, as member ${member}`;
    return reject("conflict", message, "a node without its data folder comes back with RejoinNode, under a new number");
  }
  const joined = events.NodeJoined.of(row.name, { member, address: command.address });
  const illegal = transitionRefusal(row, joined, "aether cluster scale --members N makes room for a new node");
  return illegal ?? { events: [joined], answer: { member } };
}

/**
 * Gives a node that has lost its data a new member number, because a number belongs to one disk. The node is joining again afterwards.
 * The command must name the row's present number. Each accepted request gets yet another number, also right after the last one:
 * nobody can tell whether the disk that got the last number has voted or acknowledged entries under it.
 */
export function decideRejoin(world: World, command: typeof commands.RejoinNode.Type, context: DecideContext): Decision {
  const row = otherNodeRefusal(command.id, context) ?? requireRow(world, command.id);
  if ("rejected" in row) return row;
  if (!hasJoined(row)) return notJoinedRefusal(row, joinFirstHint);
  if (command.member !== row.member) {
    const message = `node ${row.name} is member ${row.member} by now, not ${command.member}`;
    return reject("stale", message, "read the node's row again: another daemon may be running under this name");
  }
  const cluster = theCluster(world);
  if (cluster === undefined) throw new Error(`node ${row.name} has a row, but there is no cluster`);
  const member = cluster.row.nextMember;
  const { address, verdict: why } = command;
  const replaced = events.NodeMemberReplaced.of(row.name, { old: row.member, member, address, why });
  const illegal = transitionRefusal(
    row,
    replaced,
    "only a node that is joining or on duty comes back by itself: undrain it first",
  );
  if (illegal !== null) return illegal;
  return { events: [replaced, MemberMinted.of(cluster.id, { member, node: row.name })], answer: { member } };
}

/** Records a node's new address, in any duty. A node speaks for its own address only, and for the number that it runs under. */
export function decideMove(world: World, command: typeof commands.MoveNode.Type, context: DecideContext): Decision {
  const { id, member, address } = command;
  const row = otherNodeRefusal(id, context) ?? requireRowOfMember(world, id, member);
  if ("rejected" in row) return row;
  if (!hasJoined(row)) return notJoinedRefusal(row, joinFirstHint);
  if (row.address === address) return nothing;
  if (row.left) return illegalTransition(row, "a node that has left is not reached any more");
  return { events: [events.NodeMoved.of(row.name, { member, address })] };
}

/** Puts a joining node on duty, once the leader has seen `member` as a voter. */
export function decideAdmit(world: World, command: typeof commands.AdmitNode.Type): Decision {
  const row = requireRowOfMember(world, command.id, command.member);
  if ("rejected" in row) return row;
  if (row.duty === "on-duty") return nothing;
  if (!hasJoined(row)) return notJoinedRefusal(row, "its daemon joins by itself once it runs");
  return transition(row, events.NodeAdmitted.of(row.name, { member: row.member }), "only a joining node is admitted");
}

/** Begins the drain of a node on duty, if the others are a quorum without it. No flag forces a drain. */
export function decideDrain(world: World, id: string, reason: string): Decision {
  const row = requireRow(world, id);
  if ("rejected" in row) return row;
  if (!row.left && (row.duty === "draining" || row.duty === "decommissioned")) return nothing;
  const started = events.NodeDrainStarted.of(row.name, { reason });
  const refusal = transitionRefusal(row, started, "only a node on duty can be drained") ?? atRisk(world, row, "drain it");
  return refusal ?? { events: [started] };
}

export function decideCompleteDrain(world: World, command: typeof commands.CompleteDrain.Type): Decision {
  const row = requireRow(world, command.id);
  if ("rejected" in row) return row;
  if (!row.left && row.duty === "decommissioned") return nothing;
  return transition(row, events.NodeDrained.of(row.name, {}), "only a draining node can be done draining");
}

export function decideUndrain(world: World, command: typeof commands.UndrainNode.Type): Decision {
  const row = requireRow(world, command.id);
  if ("rejected" in row) return row;
  if (!row.left && row.duty === "on-duty") return nothing;
  const cancelled = events.NodeDrainCancelled.of(row.name, {});
  return transition(row, cancelled, "only a node that is draining or decommissioned can be put back on duty");
}

/**
 * Begins a node's removal from the cluster. Invariant: the last voter never leaves, not even by force.
 * - Without `force`, the node must hold the only data of no volume, must be drained, and the others must be a quorum without it.
 * - With `force` and a reason, the node may have any duty and any volume, and the others need be no quorum, unless `disruptionRefusal` objects.
 */
export function decideShutDown(world: World, command: typeof commands.ShutDownNode.Type): Decision {
  const row = requireRow(world, command.id);
  if ("rejected" in row) return row;
  if (!row.left && row.duty === "shutting-down") return nothing;

  const { force = false, reason = "" } = command;
  const unprepared = force ? missingReasonRefusal(row, reason) : unpreparedRefusal(world, row);
  if (unprepared !== null) return unprepared;

  const started = events.NodeShutdownStarted.of(row.name, { forced: force, reason });
  // Here the table refuses only a node that has left.
  const impossible = transitionRefusal(row, started, "it is on its way out already") ?? lastVoterRefusal(world, row);
  if (impossible !== null) return impossible;

  const risk = force ? disruptionRefusal(world, row) : atRisk(world, row, "shut it down");
  return risk ?? { events: [started] };
}

/** The leader sends this command once `member` is out of Raft's membership. */
export function decideRecordLeft(world: World, command: typeof commands.RecordNodeLeft.Type): Decision {
  const row = requireRowOfMember(world, command.id, command.member);
  if ("rejected" in row) return row;
  if (row.left) return nothing;
  return transition(row, events.NodeLeft.of(row.name, { member: row.member }), "only a node that is shutting down leaves");
}

/** Removes the row. */
export function decideForget(world: World, command: typeof commands.ForgetNode.Type): Decision {
  const row = requireRow(world, command.id);
  if ("rejected" in row) return row;
  if (!row.left) return illegalTransition(row, `only a node that has left can be forgotten: aether node shutdown ${row.name}`);
  return { events: [events.NodeForgotten.of(row.name, {})] };
}

/** Records whether the leader hears the node. Contact never changes a duty. */
export function decideContact(world: World, command: typeof commands.RecordContact.Type): Decision {
  const row = requireRow(world, command.id);
  if ("rejected" in row) return row;
  if (row.left) return illegalTransition(row, "nobody listens for a node that has left");
  // The table of contact has no step to the same state, and none from "lost" back to "suspected".
  const eventType = contactEvent(row.contact, command.contact);
  if (eventType === undefined) return nothing;
  return { events: [contactEvents[eventType].of(row.name, {})] };
}

/**
 * The refusal when a quorum would not hold without the node, or null. A majority of the other voters must be on duty and reachable, and a
 * voter that is being restarted or otherwise taken down on purpose is not among these. `action` completes the hint: "before you …".
 */
export function atRisk(world: World, row: NodeRow, action: string): Rejection | null {
  const { others, needed, available, holds } = quorumWithout(world, row.name);
  if (holds) return null;
  return reject(
    "quorum_at_risk",
    `node ${row.name}: of the ${others} other voters ${needed} must be on duty and reachable, and ${formatAvailable(available)}`,
    `bring others back on duty (aether node undrain NODE, aether cluster start) or add nodes before you ${action}`,
  );
}

function formatAvailable(names: readonly string[]): string {
  if (names.length === 0) return "none is";
  return `only ${names.join(", ")} ${names.length === 1 ? "is" : "are"}`;
}

function missingReasonRefusal(row: NodeRow, reason: string): Rejection | null {
  if (reason.trim() !== "") return null;
  return reject("invalid", `node ${row.name}: a forced shutdown needs a reason`, "say why: it stays in the history");
}

/** Refuses an unforced shutdown: first as `conflict` if only this node has the data of a volume, then if the node is not drained. */
function unpreparedRefusal(world: World, row: NodeRow): Rejection | null {
  const dataLoss = volumeRefusal(row.name, volumesOn(world, row.name));
  if (dataLoss !== null) return dataLoss;
  if (row.duty === "decommissioned") return null;
  return illegalTransition(row, `drain it first: aether node drain ${row.name}; or add --force --reason TEXT`);
}

/** A membership cannot become empty, so a voter must stay. */
function lastVoterRefusal(world: World, row: NodeRow): Rejection | null {
  // A node that is only expected has never been in the membership.
  if (!hasJoined(row)) return null;
  const staying = joinedMembers(world).filter(({ name, duty }) => name !== row.name && duty !== "shutting-down");
  // A joining member may be no voter yet, so it is enough only if the leaving node is itself still joining.
  const hasSuccessor = row.duty === "joining" ? staying.length > 0 : staying.some(({ duty }) => duty !== "joining");
  if (hasSuccessor) return null;
  return reject(
    "quorum_at_risk",
    `node ${row.name} is the last voter and cannot leave`,
    "to end the cluster: aether cluster destroy",
  );
}

/**
 * `force` accepts members that are missing, but not a member that somebody else takes down on purpose, as for a restart or an upgrade.
 * While such a disruption of another member lasts, a forced shutdown that would cost the quorum is refused as `quorum_at_risk`.
 */
function disruptionRefusal(world: World, row: NodeRow): Rejection | null {
  const disruption = disruptionBeside(world, row.name);
  if (disruption === undefined) return null;
  // The removal of a silent member, or of a node that joins for the first time, costs no vote.
  const costsVote = mayVote(row) && row.contact === "reachable";
  if (!costsVote || quorumWithout(world, row.name).holds) return null;
  return budgetRefusal(disruption);
}

/** A member's certificate speaks for its own node only. */
function otherNodeRefusal(name: string, context: DecideContext): Rejection | null {
  if (context.actor.name === name) return null;
  const message = `${context.actor.name} cannot join as ${name}`;
  return reject("forbidden", message, "a node joins with the certificate of its own name");
}

function requireRow(world: World, name: string): NodeRow | Rejection {
  const row = world.get(members, name)?.row;
  if (row !== undefined) return row;
  return reject(
    "not_found",
    `there is no node ${name}`,
    "aether node list shows those there are; aether cluster scale --members N makes room for more",
  );
}

/** Like `requireRow`, but also refuses a command about another member number than the node has now. */
function requireRowOfMember(world: World, name: string, member: number): NodeRow | Rejection {
  const row = requireRow(world, name);
  if ("rejected" in row || row.member === member) return row;
  return reject("stale", `node ${row.name} is member ${row.member}, not ${member}`, "look at its row again");
}

function notJoinedRefusal(row: NodeRow, hint: string): Rejection {
  return reject("conflict", `node ${row.name} has not joined yet`, hint);
}

/** Records the event, unless `transitionRefusal` objects. */
function transition(row: NodeRow, event: DomainEvent, hint: string): Decision {
  return transitionRefusal(row, event, hint) ?? { events: [event] };
}

/** Refuses the event if the node has left, or if the transition table does not allow the event from the node's duty. */
function transitionRefusal(row: NodeRow, event: DomainEvent, hint: string): Rejection | null {
  const isLegal = !row.left && dutyAfter(row.duty, event.type) !== undefined;
  return isLegal ? null : illegalTransition(row, hint);
}

function illegalTransition(row: NodeRow, hint: string): Rejection {
  const status = row.left ? "has left" : `is ${dutyWord(row.duty)}`;
  return reject("illegal_transition", `node ${row.name} ${status}`, hint);
}
