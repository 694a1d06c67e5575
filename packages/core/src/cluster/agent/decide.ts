/** The rules of agents that have a row: duty, labels, receipts, contact. */
import { changedProfile, labelsMax } from "../../kernel/labels.ts";
import { canonicalJson } from "../../kernel/canonical-json.ts";
import { reject, nothing, type Command, type Decide, type Decision } from "../../kernel/command.ts";
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { DrainNode } from "../member/commands.ts";
import { decideDrain } from "../member/decide.ts";
import { volumeRefusal, volumesOn } from "../member/removal-risks.ts";
import { members } from "../member/state.ts";
import { contactEvent, dutyWord } from "../member/transitions.ts";
import * as commands from "./commands.ts";
import { completionEvents, isEvacuated, needsEvacuation } from "./drain.ts";
import * as events from "./events.ts";
import { agents, dueOf, isMonitored, agentLifecycle, takesLease, type AgentRow } from "./state.ts";
import { allows, isDrained } from "./transitions.ts";

const contactEvents = { reachable: events.AgentReturned, suspected: events.AgentSuspected, lost: events.AgentLost };

export const agentRules = [
  commands.ReportAgent.decidedBy(
    withRow((row, { id, stamp, state }) => {
      if (!isNewer(stamp, row.report?.stamp)) return reject("stale", `node ${id} has sent a newer receipt`);
      const reported = events.AgentReported.of(id, { stamp, state });
      if (row.duty === "joining") return { events: [reported, events.AgentAdmitted.of(id, {})] };
      // A report of this boot cannot complete a drain or shutdown while the previous boot may still hold the lease and run work.
      const isOnlyBoot = row.handover === null && !takesLease(row, stamp.boot);
      return { events: [reported, ...(isOnlyBoot ? completionEvents(id, row, state) : [])] };
    }),
  ),
  // A handover is the wait until an earlier boot or host of this name can hold no lease. What it has held back completes now.
  commands.CompleteHandover.decidedBy((world, { id, since }) => {
    const row = world.get(agents, id)?.row;
    if (row?.handover !== since) return nothing;
    const steps = row.report === null || row.left ? [] : completionEvents(id, row, row.report.state);
    return { events: [events.AgentHandedOver.of(id, {}), ...steps] };
  }),
  commands.LeaveAgent.decidedBy(
    withRow((row, { id }) =>
      row.duty === "shutting-down"
        ? nothing
        : { events: [events.AgentShutdownStarted.of(id, { forced: false, reason: "it asked to leave" })] },
    ),
  ),
  commands.LabelAgent.decidedBy(
    withRow((row, command) => {
      const { id, remove = [] } = command;
      if (row.revoked) return illegal(id, row, "it has to join again, with a new token");
      if (row.key === null) return reject("not_ready", `node ${id} has not joined yet`, "label it when it has");
      const changed = changedProfile(command.clearLimits === true ? { ...row.profile, limits: {} } : row.profile, command);
      const labels = Object.entries(changed.labels).filter(([key]) => !remove.includes(key));
      if (labels.length > labelsMax) return reject("too_large", `a node has at most ${labelsMax} labels`, "remove some first");
      const profile = { ...changed, labels: Object.fromEntries(labels) };
      return canonicalJson(profile) === canonicalJson(row.profile)
        ? nothing
        : { events: [events.AgentLabelled.of(id, { profile })] };
    }),
  ),
  commands.DrainAgent.decidedBy(withRow((row, { id, reason = "" }, world) => drain(world, id, row, reason))),
  // Drains the node's member, its agent, or both, and gives the agent's evacuation a deadline.
  commands.DrainWithin.decidedBy((world, { id, reason = "", deadlineMs }, { at }) => {
    const row = world.get(agents, id)?.row;
    const member = world.get(members, id)?.row;
    const hasAgent = row !== undefined && !row.left;
    const hasMember = member !== undefined && !member.left;
    // For a name that has neither, the member's rule gives the refusal.
    const ofMember = hasAgent && !hasMember ? nothing : decideDrain(world, DrainNode.of(id, { reason }));
    if ("rejected" in ofMember || !hasAgent || (hasMember && agentLifecycle(row) !== "active")) return ofMember;
    const ofAgent = drain(world, id, row, reason);
    if ("rejected" in ofAgent) return ofAgent;
    const evacuates = isDrained(row.duty) ? row.evacuating : needsEvacuation(world, id);
    const limited = evacuates ? [events.AgentDrainLimited.of(id, { deadline: at + deadlineMs })] : [];
    return { events: [...ofMember.events, ...ofAgent.events, ...limited] };
  }),
  commands.CompleteEvacuation.decidedBy((world, { id }) =>
    isEvacuated(world, id) ? { events: [events.AgentEvacuated.of(id, {})] } : nothing,
  ),
  commands.UndrainAgent.decidedBy(
    withRow((row, { id }) => {
      if (row.revoked) return illegal(id, row, "it has to join again, with a new token");
      if (row.duty === "on-duty") return nothing;
      if (!isDrained(row.duty)) return illegal(id, row, "only a node that is draining or drained can be put back on duty");
      return { events: [events.AgentDrainCancelled.of(id, {})] };
    }),
  ),
  commands.ShutDownAgent.decidedBy(
    withRow((row, { id, force = false, reason = "" }, world) => {
      if (row.duty === "shutting-down") return nothing;
      if (force && reason.trim() === "")
        return reject("invalid", `node ${id}: a forced shutdown needs a reason`, "say why: it stays in the history");
      const isActive = agentLifecycle(row) === "active";
      if (isActive && !force && row.duty !== "decommissioned")
        return illegal(id, row, `drain it first: aether node drain ${id}; or add --force --reason TEXT`);
      const refusal = isActive && !force ? volumeRefusal(id, volumesOn(world, id)) : null;
      if (refusal !== null) return refusal;
      const started = events.AgentShutdownStarted.of(id, { forced: force, reason });
      // An agent that is expected, revoked or lost will send no receipt, so it leaves at once.
      const canConfirm = isActive && row.contact !== "lost";
      return { events: canConfirm ? [started] : [started, events.AgentLeft.of(id, { confirmed: false })] };
    }),
  ),
  commands.RevokeAgent.decidedBy(
    withRow((row, { id, reason = "" }) => (row.revoked ? nothing : { events: [events.AgentRevoked.of(id, { reason })] })),
  ),
  // At its due time an evacuation ends, a shutdown ends without its receipt, or the row of an agent that has left is removed.
  commands.ExpireAgent.decidedBy((world, { id }, { at }) => {
    const row = world.get(agents, id)?.row;
    if (row === undefined || at < (dueOf(row) ?? Infinity)) return nothing;
    if (row.evacuating) return { events: [events.AgentEvacuated.of(id, {})] };
    return { events: [row.left ? events.AgentForgotten.of(id, {}) : events.AgentLeft.of(id, { confirmed: false })] };
  }),
  commands.RecordAgentContact.decidedBy((world, { contact, names, asOf }) => ({
    events: [...new Set(names)].flatMap((name) => {
      const row = world.get(agents, name)?.row;
      // The leader decided by the rows at the index `asOf`. An agent whose contact has changed since is skipped.
      const isStep =
        row !== undefined && isMonitored(row) && row.contactIndex <= asOf && contactEvent(row.contact, contact) !== undefined;
      return isStep ? [contactEvents[contact].of(name, {})] : [];
    }),
  })),
];

function drain(world: World, id: string, row: AgentRow, reason: string): Decision {
  if (isDrained(row.duty)) return nothing;
  if (row.revoked || !allows(row.duty, "AgentDrainStarted")) return illegal(id, row, "only a node on duty can be drained");
  return { events: [events.AgentDrainStarted.of(id, { reason, evacuates: needsEvacuation(world, id) })] };
}

/** Wraps a rule that needs the row of an agent that has not left. An agent speaks only for itself, and only until it is revoked. */
function withRow<C extends Command>(rule: (row: AgentRow, command: C, world: World) => Decision): Decide<C> {
  return (world, command, context) => {
    const { id } = command;
    const row = world.get(agents, id)?.row;
    if (row === undefined || row.left) {
      const message = world.get(members, id) === undefined ? `there is no node ${id}` : `node ${id} is a member without an agent`;
      return reject("not_found", message, "aether node list shows the nodes and their roles");
    }
    const { role, name } = context.actor;
    if (role === "agent" && (name !== id || row.revoked))
      return reject("forbidden", `agent ${name} may not speak for node ${id}`);
    return rule(row, command, world);
  };
}

const illegal = (id: string, row: AgentRow, hint: string): Decision =>
  reject("illegal_transition", `node ${id} is ${row.revoked ? "revoked" : dutyWord(row.duty)}`, hint);
