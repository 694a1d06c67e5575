/**
 * Decides the commands about an agent that has a row: its reports, labels, duty and contact. Joining is in join.ts.
 *
 * An agent's duty goes joining → on-duty → draining → decommissioned (shown as "drained") → shutting-down, and then the row is marked `left`.
 * Its lifecycle is apart from that: "expected" until it has joined with a key, then "active" until it is "revoked" or has "left".
 *
 * Each rule checks in the order in which it is written, and the first refusal wins. `nothing` accepts a command without an event.
 * The rules that `withRow` wraps first refuse an agent that is unknown or has left. The leader's own rules never refuse.
 * The data guard (registry.ts) wraps these rules: it may still refuse an accepted command, if volumes are at stake without consent.
 */
import { labelsMax } from "../../kernel/labels.ts";
import { canonicalJson } from "../../kernel/canonical-json.ts";
import { reject, nothing, type Command, type Decide, type DecideContext, type Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { VolumeLeftoversReported } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { isAdmin, notAdmin } from "../cluster/access.ts";
import { supports } from "../cluster/state.ts";
import { refuseFeature } from "../../kernel/features.ts";
import { reasonToStore, whyOperationDrains } from "../member/borrowed-drain.ts";
import { decideDrain as decideMemberDrain } from "../member/decide.ts";
import { rootDiskRefusal, volumeRefusal, volumesOn } from "../member/removal-risks.ts";
import { members } from "../member/state.ts";
import { contactEvent, dutyWord } from "../member/transitions.ts";
import * as commands from "./commands.ts";
import { completionEvents, isEvacuated, needsEvacuation } from "./drain.ts";
import { relabelledProfile } from "./relabel.ts";
import * as events from "./events.ts";
import { reclaimEvents } from "./reclaim.ts";
import { agents, dueOf, isMonitored, agentLifecycle, takesLease, type AgentRow } from "./state.ts";
import { allows, isDrained } from "./transitions.ts";

type DrainRequest = Pick<typeof commands.DrainWithVolumes.Type, "id" | "reason" | "deadlineMs">;

const contactEvents = { reachable: events.AgentReturned, suspected: events.AgentSuspected, lost: events.AgentLost };
const joinAgainHint = "it has to join again, with a new token";

export const agentReportRule = commands.ReportAgent.decidedBy(withRow(decideReport));

export const agentRules = [
  agentReportRule,
  commands.CompleteHandover.decidedBy(decideCompleteHandover),
  commands.LeaveAgent.decidedBy(withRow(decideLeave)),
  commands.LabelAgent.decidedBy(withRow(decideLabel)),
  commands.DrainAgent.decidedBy(
    withRow((row, { id, reason }, world, { actor }) =>
      decideAgentDrain(id, row, reasonToStore(actor, reason), needsEvacuation(world, id)),
    ),
  ),
  commands.DrainWithin.decidedBy((world, command, context) => decideNodeDrain(world, command, context)),
  commands.DrainWithVolumes.decidedBy(decideDrainWithVolumes),
  commands.CompleteEvacuation.decidedBy(decideCompleteEvacuation),
  commands.UndrainAgent.decidedBy(withRow(decideUndrain)),
  commands.ShutDownAgent.decidedBy(withRow(decideShutDown)),
  commands.RevokeAgent.decidedBy(withRow(decideRevoke)),
  commands.OrderHostFix.decidedBy(decideHostFix),
  commands.ExpireAgent.decidedBy(decideExpire),
  commands.RecordAgentContact.decidedBy(decideContact),
];

/** Wraps a rule that needs the row of an agent that has not left. An agent speaks only for itself, and only until it is revoked. */
function withRow<C extends Command>(
  rule: (row: AgentRow, command: C, world: World, context: DecideContext) => Decision,
): Decide<C> {
  return (world, command, context) => {
    const { id } = command;
    const row = world.get(agents, id)?.row;
    if (row === undefined || row.left) {
      const message = world.get(members, id) === undefined ? `there is no node ${id}` : `node ${id} is a member without an agent`;
      return reject("not_found", message, "aether node list shows the nodes and their roles");
    }
    const { role, name } = context.actor;
    if (role === "agent" && (name !== id || row.revoked)) return reject("forbidden", `agent ${name} may not act for node ${id}`);
    return rule(row, command, world, context);
  };
}

/**
 * Records the agent's report about itself. The first report puts a joining agent on duty. A later report completes a drain (`AgentDrained`)
 * or a shutdown (a confirmed `AgentLeft`), if it names the entry of that very order and says that nothing runs: see `completionEvents`.
 */
function decideReport(row: AgentRow, command: typeof commands.ReportAgent.Type, world: World, { at }: DecideContext): Decision {
  const { id, stamp, state } = command;
  // A newer receipt has a higher epoch, or the same epoch and boot with a higher sequence number.
  if (!isNewer(stamp, row.report?.stamp)) return reject("stale", `node ${id} has sent a newer receipt`);
  const reported = events.AgentReported.of(id, { stamp, state });
  if (row.duty === "joining") return { events: [reported, events.AgentAdmitted.of(id, {})] };
  if (row.duty === "on-duty" && state.isReclaimed === true) return { events: [reported, ...reclaimEvents(world, id, at)] };

  // The previous boot may still hold the lease and run work, so the completion waits for `CompleteHandover`.
  // `takesLease` begins a handover: the last report came from another boot, and the agent is not lost.
  const isInHandover = row.handover !== null || takesLease(row, stamp.boot);
  if (isInHandover) return { events: [reported] };
  return { events: [reported, ...completionEvents(id, row, state)] };
}

/**
 * Ends a handover: the wait until an earlier boot or host of this name can hold no lease. The last report may now complete the drain or
 * shutdown that the handover has held back.
 */
function decideCompleteHandover(world: World, { id, since }: typeof commands.CompleteHandover.Type): Decision {
  const row = world.get(agents, id)?.row;
  // `since` is the log index at which the handover began. The leader's wait proves nothing about a later handover.
  if (row === undefined || row.handover !== since) return nothing;
  const handedOver = events.AgentHandedOver.of(id, {});
  if (row.report === null || row.left) return { events: [handedOver] };
  return { events: [handedOver, ...completionEvents(id, row, row.report.state)] };
}

/** An agent that asks to leave begins its shutdown from any duty. Unlike an operator's shutdown, this rule asks for no drain. */
function decideLeave(row: AgentRow, { id }: typeof commands.LeaveAgent.Type): Decision {
  if (row.duty === "shutting-down") return nothing;
  return { events: [events.AgentShutdownStarted.of(id, { forced: false, reason: "it asked to leave" })] };
}

function decideLabel(row: AgentRow, command: typeof commands.LabelAgent.Type): Decision {
  const { id } = command;
  if (row.revoked) return illegalTransition(id, row, joinAgainHint);
  if (row.key === null) return reject("not_ready", `node ${id} has not joined yet`, "label it when it has");

  const profile = relabelledProfile(row.profile, command);
  if (Object.keys(profile.labels).length > labelsMax)
    return reject("too_large", `a node has at most ${labelsMax} labels`, "remove some first");
  if (canonicalJson(profile) === canonicalJson(row.profile)) return nothing;
  return { events: [events.AgentLabelled.of(id, { profile })] };
}

/** A drain begins with an evacuation if the node has placements or DRBD volumes (`needsEvacuation`), or volumes that are to move. */
function decideAgentDrain(id: string, row: AgentRow, reason: string, evacuates: boolean): Decision {
  if (isDrainingOrDrained(row)) return nothing;
  if (row.revoked || !allows(row.duty, "AgentDrainStarted"))
    return illegalTransition(id, row, "only a node on duty can be drained");
  return { events: [events.AgentDrainStarted.of(id, { reason, evacuates })] };
}

/**
 * Drains the node's member, its agent, or both, and may give the agent's evacuation a deadline. The member's rule comes first: it refuses, for
 * example, a drain that puts the quorum at risk. If either rule refuses, nothing is drained.
 */
function decideNodeDrain(world: World, command: DrainRequest, context: DecideContext, movesVolumes = false): Decision {
  const { id, deadlineMs } = command;
  const reason = reasonToStore(context.actor, command.reason);
  const agent = world.get(agents, id)?.row;
  const member = world.get(members, id)?.row;
  const drainMember = () => decideMemberDrain(world, id, reason);
  // For a name that has no member either, the member's rule gives the refusal.
  if (agent === undefined || agent.left) return drainMember();

  const hasMember = member !== undefined && !member.left;
  const memberDrain = hasMember ? drainMember() : nothing;
  if ("rejected" in memberDrain) return memberDrain;
  // An agent that is only expected, or is revoked, does not keep its member from being drained.
  if (hasMember && agentLifecycle(agent) !== "active") return memberDrain;

  const evacuates = movesVolumes || needsEvacuation(world, id);
  const agentDrain = decideAgentDrain(id, agent, reason, evacuates);
  if ("rejected" in agentDrain) return agentDrain;
  const drainEvents = [...memberDrain.events, ...agentDrain.events];

  // A repeated command sets the deadline again, from now on, for as long as the evacuation lasts.
  const hasEvacuation = isDrainingOrDrained(agent) ? agent.evacuating : evacuates;
  if (!hasEvacuation || deadlineMs === undefined) return { events: drainEvents };
  return { events: [...drainEvents, events.AgentDrainLimited.of(id, { deadline: context.at + deadlineMs })] };
}

/** The leader carries the order out (migration/volume/drain.ts). It can be given or taken back also when the node is drained already. */
function decideDrainWithVolumes(world: World, command: typeof commands.DrainWithVolumes.Type, context: DecideContext): Decision {
  const { id, keepVolumes = false } = command;
  if (!supports(world, "drainedVolumes")) return refuseFeature("drainedVolumes");
  const agent = world.get(agents, id)?.row;
  const isActive = agent !== undefined && agentLifecycle(agent) === "active";
  // A person who gives a reboot's drain a deadline does not mean to move the volumes: the node is back in minutes.
  const movesVolumes = isActive && !keepVolumes && whyOperationDrains(world, id) === null;
  const drain = decideNodeDrain(world, command, context, movesVolumes);
  if ("rejected" in drain) return drain;
  if (movesVolumes) return { events: [...drain.events, events.AgentVolumeMovesOrdered.of(id, {})] };
  const mustCancel = keepVolumes && agent?.volumeMoves !== undefined;
  return mustCancel ? { events: [...drain.events, events.AgentVolumeMovesCancelled.of(id, {})] } : drain;
}

/** Ends an evacuation once the node has no placement left. The drain goes on until the agent reports that nothing runs. */
function decideCompleteEvacuation(world: World, { id }: typeof commands.CompleteEvacuation.Type): Decision {
  return isEvacuated(world, id) ? { events: [events.AgentEvacuated.of(id, {})] } : nothing;
}

function decideUndrain(row: AgentRow, { id }: typeof commands.UndrainAgent.Type): Decision {
  if (row.revoked) return illegalTransition(id, row, joinAgainHint);
  if (row.duty === "on-duty") return nothing;
  if (!isDrainingOrDrained(row))
    return illegalTransition(id, row, "only a node that is draining or drained can be put back on duty");
  return { events: [events.AgentDrainCancelled.of(id, {})] };
}

/**
 * Without `force`, an active agent (also a lost one) must be drained, and must not hold the only data of a volume.
 * An expected or revoked agent is exempt from both conditions.
 */
export function decideShutDown(row: AgentRow, command: typeof commands.ShutDownAgent.Type, world: World): Decision {
  const { id, force = false, reason = "" } = command;
  if (row.duty === "shutting-down") return nothing;
  if (force && reason.trim() === "")
    return reject("invalid", `node ${id}: a forced shutdown needs a reason`, "say why: it stays in the history");

  const isActive = agentLifecycle(row) === "active";
  if (isActive && !force) {
    if (row.duty !== "decommissioned")
      return illegalTransition(id, row, `drain it first: aether node drain ${id}; or add --force --reason TEXT`);
    // `volumeRefusal` gives `conflict` if only this node has the data of some volume.
    const dataLoss = volumeRefusal(id, volumesOn(world, id)) ?? rootDiskRefusal(world, id);
    if (dataLoss !== null) return dataLoss;
  }

  const started = events.AgentShutdownStarted.of(id, { forced: force, reason });
  const canConfirm = isActive && row.contact !== "lost";
  if (canConfirm) return { events: [started] };
  // An agent that is expected, revoked or lost will send no receipt, so it leaves at once.
  return { events: [started, events.AgentLeft.of(id, { confirmed: false })] };
}

function decideRevoke(row: AgentRow, { id, reason = "" }: typeof commands.RevokeAgent.Type): Decision {
  return row.revoked ? nothing : { events: [events.AgentRevoked.of(id, { reason })] };
}

/**
 * Acts on the row's due time (`dueOf`), and does nothing before it:
 * - an evacuation ends at its deadline, whatever still runs;
 * - the row of an agent that has left is removed after a year, and with it what volumes know of the data that it had set aside;
 * - a shutdown ends after 10 s without the agent's receipt.
 */
function decideExpire(world: World, { id }: typeof commands.ExpireAgent.Type, context: DecideContext): Decision {
  const row = world.get(agents, id)?.row;
  if (row === undefined) return nothing;
  const dueAtMs = dueOf(row);
  if (dueAtMs === null || context.at < dueAtMs) return nothing;
  if (row.evacuating) return { events: [events.AgentEvacuated.of(id, {})] };
  if (row.left) return { events: [...forgetLeftovers(world, id), events.AgentForgotten.of(id, {})] };
  return { events: [events.AgentLeft.of(id, { confirmed: false })] };
}

/** No node is left to report that this data is gone. */
function forgetLeftovers(world: World, node: string): readonly DomainEvent[] {
  const listed = world.by(volumes, "view", node).filter(({ row }) => row.leftovers.some((each) => each.node === node));
  return listed.map(({ id }) => VolumeLeftoversReported.of(id, { node, folders: [] }));
}

/** Records the contact of many agents at once. A name that does not fit is skipped, and never refuses the command. */
function decideContact(world: World, { contact, names, asOf }: typeof commands.RecordAgentContact.Type): Decision {
  const changesContact = (name: string): boolean => {
    const row = world.get(agents, name)?.row;
    // The leader monitors an agent from its join until it confirms that it has left, so also a revoked one.
    if (row === undefined || !isMonitored(row)) return false;
    // The leader decided by the rows at the log index `asOf`, and did not know of a later change of contact.
    if (row.contactIndex > asOf) return false;
    // The table of contact has no step to the same state, and none from "lost" back to "suspected".
    return contactEvent(row.contact, contact) !== undefined;
  };
  const changed = [...new Set(names)].filter(changesContact);
  return { events: changed.map((name) => contactEvents[contact].of(name, {})) };
}

const isDrainingOrDrained = (row: AgentRow): boolean => isDrained(row.duty);

function illegalTransition(id: string, row: AgentRow, hint: string): Decision {
  return reject("illegal_transition", `node ${id} is ${row.revoked ? "revoked" : dutyWord(row.duty)}`, hint);
}

/** A fix runs as root on the host, so it takes an admin also in a cluster without signers. */
function decideHostFix(world: World, command: typeof commands.OrderHostFix.Type, context: DecideContext): Decision {
  const { name } = context.actor;
  if (!isAdmin(world, name)) return notAdmin(world, name, "change a host");
  const record = (): Decision => ({ events: [events.HostFixOrdered.of(command.id, { steps: command.steps })] });
  return withRow(record)(world, command, context);
}
