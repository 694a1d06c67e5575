/** The rules of what operators ask for. */
import { agents, standingOf } from "../../cluster/agent/state.ts";
import type { DiskWipe } from "../objects/disks.ts";
import { resolveClass } from "../objects/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Command, type Decide, type Decision, type Rejection } from "../../kernel/command.ts";
import { members } from "../../cluster/member/state.ts";
import { advance, fail, returnToService } from "./advance.ts";
import { assign, ownLabels } from "./assignment.ts";
import * as commands from "./commands.ts";
import { Draft } from "./draft.ts";
import { decided, tooManyMachines } from "./enrollment.ts";
import * as events from "./events.ts";
import { duplicateHold } from "./identity.ts";
import { inventories, InventoryForgotten } from "./inventories.ts";
import {
  agentOf,
  dataLeft,
  dismissAgent,
  drainNode,
  isHeard,
  isMember,
  isNodeDrained,
  nodeOf,
  shortfallWithout,
  workLeft,
} from "./its-node.ts";
import { machinesMax } from "./limits.ts";
import { installPlan, ownConsent, wipesOnLeaving } from "./plans.ts";
import { findMachine, machines, shellUntil } from "./state.ts";
import { allows, type Phase } from "./transitions.ts";
import { isWait, type Verb, type Wait } from "./waits.ts";

type Asked = Omit<typeof commands.InstallMachine.Type, "type">;

const withNode: readonly Phase[] = ["active", "draining", "rescue", "reprovisioning"];
const beforePlan: readonly Phase[] = ["discovered", "inspected", "commissioned"];

export const noMachine = (name: string): Rejection =>
  reject("not_found", `there is no machine ${JSON.stringify(name.slice(0, 64))}`, "aether machine list shows the machines");
const illegal = (d: Draft, hint: string): Rejection => reject("illegal_transition", `machine ${d.id} is ${d.row.phase}`, hint);
const blocked = (d: Draft, wait: Wait): Rejection => reject("conflict", `machine ${d.id} has to wait for ${wait.for}`, wait.next);

export const verbRules = [
  commands.ApproveMachine.decidedBy(withDraft(approve)),
  commands.InstallMachine.decidedBy(
    withDraft((d, asked) =>
      withNode.includes(d.row.phase) ? illegal(d, `to wipe it: aether machine reinstall ${d.id}`) : install(d, asked),
    ),
  ),
  commands.ReinstallMachine.decidedBy(
    withDraft((d, asked) => (withNode.includes(d.row.phase) ? reprovision(d, "reinstall", asked) : install(d, asked))),
  ),
  commands.ReleaseMachine.decidedBy(
    withDraft((d, asked) =>
      withNode.includes(d.row.phase)
        ? reprovision(d, "release", asked)
        : illegal(
            d,
            d.row.phase === "failed" ? `first: aether machine rescue ${d.id}` : "only a machine that has a node is released",
          ),
    ),
  ),
  commands.RetireMachine.decidedBy(withDraft(retire)),
  commands.RescueMachine.decidedBy(
    withDraft((d, { force = false, reason = "" }) => {
      const { phase, rescueEnded, inspecting } = d.row;
      if (phase === "rescue" && !rescueEnded && !inspecting && d.now < shellUntil(d.row)) return decided(d);
      if (phase !== "active" && phase !== "rescue" && !allows(phase, "MachineRescueEntered"))
        return illegal(d, "only a machine that has a system, or has failed, is rescued");
      if (isMember(d) && !isNodeDrained(d))
        return reject("quorum_at_risk", `machine ${d.id} runs the member ${nodeOf(d)}`, `first: aether node drain ${nodeOf(d)}`);
      const shortfall = shortfallWithout(d);
      if (shortfall !== null)
        return reject("quorum_at_risk", `${nodeOf(d)} cannot be spared: ${shortfall}`, "bring members back, or add some first");
      request(d, "rescue", force, reason);
      return decided(d);
    }),
  ),
  commands.EndMachineRescue.decidedBy(
    withDraft((d) => {
      if (d.row.phase !== "rescue")
        return d.row.request?.purpose === "rescue" ? cancel(d) : illegal(d, "there is no rescue to end");
      if (!d.row.rescueEnded) d.add(events.MachineRescueEnded.of(d.id, {}));
      return decided(d);
    }),
  ),
  commands.InspectMachine.decidedBy(
    withDraft((d) => {
      const { phase, serves, grant } = d.row;
      if (phase === "retired" || grant !== null) return illegal(d, "it cannot be inspected now");
      const isAfresh = phase === "failed" && !serves && agentOf(d) === undefined;
      d.add((isAfresh ? events.MachineRediscovered : events.MachineInspectionRequested).of(d.id, {}));
      return decided(d);
    }),
  ),
  commands.CancelMachine.decidedBy(withDraft(cancel)),
  commands.FailMachine.decidedBy(
    withDraft((d, { reason }) => {
      if (d.row.phase === "failed") return decided(d);
      if (reason.trim() === "") return needsReason("marking it as failed");
      if (!allows(d.row.phase, "MachineFailed")) return illegal(d, `to take it out of use: aether machine retire ${d.id}`);
      fail(d, "operator", reason);
      return decided(d);
    }),
  ),
  commands.ForgetMachine.decidedBy(
    withDraft((d) => {
      if (d.row.phase !== "retired") return illegal(d, `first: aether machine retire ${d.id}`);
      const versions = d.world.by(inventories, "machine", d.id).map(({ id }) => InventoryForgotten.of(id, {}));
      return { events: [...versions, events.MachineForgotten.of(d.id, {})] };
    }),
  ),
  commands.AdoptMachine.decidedBy((world, { id: node }, context) => {
    const agent = world.get(agents, node)?.row;
    if (agent === undefined || agent.key === null || standingOf(agent) !== "active") {
      const message =
        world.get(members, node) === undefined ? `there is no node ${node}` : `node ${node} is a member without an agent`;
      return reject("not_found", message, "aether node list shows the nodes and their roles");
    }
    const [known] = world.by(machines, "node", node);
    if (known?.row.agentKey === agent.key) return { events: [], answer: { machine: known.id } };
    if (known !== undefined)
      return reject(
        "conflict",
        `machine ${known.id} has the name ${node} for its node`,
        `first: aether machine retire ${known.id}`,
      );
    if (agent.report === null)
      return reject("not_ready", `the agent of node ${node} has not reported yet`, "start it, then try again");
    if (agent.report.state.level < 5)
      return reject("feature_level", `the agent of node ${node} is older than 0.5.0`, "upgrade it first");
    if (world.count(machines) >= machinesMax) return tooManyMachines;
    const d = new Draft(world, findMachine(world, node) === undefined ? node : `m-${context.bits.slice(0, 12)}`, context);
    const { limits: _limits, ...profile } = agent.profile;
    const failureDomain = profile.labels["failure-domain"] ?? null;
    const assignment = { node, ...profile, failureDomain, address: null, source: "adopted", rule: null } as const;
    d.add(events.MachineAdopted.of(d.id, { assignment, agentKey: agent.key }));
    return decided(d, { machine: d.id });
  }),
  commands.AdvanceMachine.decidedBy((world, { id }, context) =>
    world.get(machines, id) === undefined ? { events: [] } : decided(new Draft(world, id, context)),
  ),
];

/** The rule sees the machine after the steps that were due. */
function withDraft<C extends Command>(rule: (d: Draft, command: C) => Decision): Decide<C> {
  return (world, command, context) => {
    if (world.get(machines, command.id) === undefined) return noMachine(command.id);
    const d = new Draft(world, command.id, context);
    advance(d);
    return rule(d, command);
  };
}

const needsReason = (what: string): Rejection =>
  reject("invalid", `${what} needs a reason`, "say why with --reason TEXT: it stays in the history");

function approve(d: Draft, asked: Asked): Decision {
  const { phase, clash, hardwareChanged, serves } = d.row;
  const isChoosing = (asked.class ?? asked.pool ?? asked.node) !== undefined;
  if (!beforePlan.includes(phase) && isChoosing)
    return illegal(d, `to give it another class: aether machine reinstall ${d.id} --class CLASS`);
  if (phase === "retired") return illegal(d, `to use it again: aether machine forget ${d.id}`);
  const isDuplicate = duplicateHold(d) !== null;
  if (phase === "failed" && !isDuplicate) {
    if (!serves) return illegal(d, `it has no system that has served: aether machine install ${d.id}`);
    if (!isHeard(d)) return illegal(d, `its agent is not heard: boot it from its disk, or: aether machine reinstall ${d.id}`);
    returnToService(d, "");
  }
  const refusal = choose(d, asked);
  if (refusal !== null) return refusal;
  if (beforePlan.includes(d.row.phase) || isDuplicate || clash !== null || hardwareChanged)
    d.add(events.MachineApproved.of(d.id, { distinct: isDuplicate, cluster: d.cluster }));
  return decided(d);
}

/** Records class, pool and name, where they are given or where the machine has a node whose profile it keeps. */
function choose(d: Draft, asked: Asked, keeps = false): Rejection | null {
  if (!keeps && (asked.class ?? asked.pool ?? asked.node) === undefined) return null;
  const { assignment, choice: before } = d.row;
  const has = (keeps ? agentOf(d)?.profile : undefined) ?? assignment ?? before;
  const name = asked.class ?? has?.class;
  if (name === undefined) return reject("invalid", `machine ${d.id} has no class yet`, "name one with --class");
  const resolved = resolveClass(d.world, name);
  if (typeof resolved === "string")
    return reject("conflict", resolved, "name another with --class; aether fleet class list shows them");
  const node = asked.node ?? assignment?.node ?? before?.node ?? null;
  const choice = { class: name, pool: asked.pool ?? has?.pool ?? "default", labels: ownLabels(d, has), node };
  if (!isSameJson(choice, before)) d.add(events.MachineClassChosen.of(d.id, choice));
  if (!beforePlan.includes(d.row.phase)) return null;
  // The new assignment first: it ends what was approved for the old one.
  if (d.row.phase === "commissioned") d.add(events.MachineUnassigned.of(d.id, { reason: "an operator has chosen its class" }));
  return null;
}

/** The consent is for the disks that the operator was shown. */
function consent(d: Draft, wipes: readonly DiskWipe[], { disks: shown }: Asked): Rejection | null {
  const given = ownConsent(d, wipes);
  if (shown !== undefined && given.disks.some((id) => !shown.includes(id)))
    return reject(
      "stale",
      `machine ${d.id} would have other disks wiped: ${given.disks.join(", ")}`,
      `see: aether fleet enrollment explain ${d.id}`,
    );
  d.add(events.WipeConsented.of(d.id, given));
  return null;
}

/** Why its node cannot be given up, now or after a drain; or null. */
function nodeRefusal(d: Draft, verb: Verb, { force = false, reason = "" }: Asked, drains: boolean): Rejection | null {
  if (isMember(d))
    return reject(
      "quorum_at_risk",
      `machine ${d.id} runs the member ${nodeOf(d)}`,
      `first remove that member: aether node shutdown ${nodeOf(d)}`,
    );
  if (agentOf(d)?.managed === true)
    return reject("conflict", `node ${nodeOf(d)} belongs to the cluster's provider`, "aether cluster scale removes it");
  if (force) return reason.trim() === "" ? needsReason("--force") : null;
  const wait = drains ? null : (workLeft(d, verb) ?? dataLeft(d, verb));
  return wait === null ? null : blocked(d, wait);
}

function install(d: Draft, asked: Asked): Decision {
  const { phase, plan: running } = d.row;
  const isChoosing = (asked.class ?? asked.pool ?? asked.node) !== undefined;
  if (running !== null)
    return isChoosing
      ? illegal(d, `first: aether machine cancel ${d.id}`)
      : decided(d, { disks: running.wipes.map(({ id }) => id) });
  if (phase === "retired") return illegal(d, `to use it again: aether machine forget ${d.id}`);
  // Its system runs, so it goes the way of an active one: its agent boots the installer, and no other box can take its place before.
  if (phase === "failed" && d.row.serves && isHeard(d)) {
    d.add(events.MachineActivated.of(d.id, {}));
    return reprovision(d, "reinstall", asked);
  }
  const isAgain = !beforePlan.includes(phase);
  const refusal = nodeRefusal(d, "install", asked, false) ?? choose(d, asked, isAgain && d.row.serves);
  if (refusal !== null) return refusal;
  const assigned = duplicateHold(d) ?? assign(d);
  if (isWait(assigned)) return blocked(d, assigned);
  const plan = installPlan(d, assigned);
  if (isWait(plan)) return blocked(d, plan);
  const unseen = consent(d, assigned.disks.wipes, asked);
  if (unseen !== null) return unseen;
  if (isAgain) {
    dismissAgent(d, `machine ${d.id} is installed again`);
    d.add(events.MachinePlanned.of(d.id, { plan, assignment: assigned.assignment }));
  }
  return decided(d, { disks: plan.wipes.map(({ id }) => id) });
}

function request(d: Draft, purpose: events.Purpose, force: boolean, reason: string): void {
  const wasDrained = d.row.request?.wasDrained ?? isNodeDrained(d);
  d.add(events.MachineRequestMade.of(d.id, { purpose, reason, force, wasDrained }));
  drainNode(d, `${purpose} of machine ${d.id}`);
  if (d.row.phase === "active") d.add(events.MachineDrainStarted.of(d.id, {}));
}

function reprovision(d: Draft, purpose: "reinstall" | "release" | "retire", asked: Asked): Decision {
  const { phase, plan } = d.row;
  if (plan !== null)
    return d.row.request?.purpose === purpose
      ? decided(d, { disks: plan.wipes.map(({ id }) => id) })
      : illegal(d, "wait for the end of its wipe");
  const refusal =
    nodeRefusal(d, purpose, asked, phase === "active" || phase === "draining") ??
    (purpose === "reinstall" ? choose(d, asked, true) : null);
  if (refusal !== null) return refusal;
  const wipes = purpose === "reinstall" ? wipesOnInstall(d) : wipesOnLeaving(d);
  if (isWait(wipes)) return blocked(d, wipes);
  request(d, purpose, asked.force === true, asked.reason ?? "");
  const unseen = consent(d, wipes, asked);
  if (unseen !== null) return unseen;
  if (phase === "rescue") d.add(events.MachineReprovisioningStarted.of(d.id, {}));
  return decided(d, { disks: wipes.map(({ id }) => id) });
}

function wipesOnInstall(d: Draft): readonly DiskWipe[] | Wait {
  const assigned = assign(d);
  if (isWait(assigned)) {
    const refresh = `; if its hardware has changed: aether machine rescue ${d.id}, then aether machine inspect ${d.id}`;
    return d.row.serves && !isHeard(d) ? { ...assigned, next: assigned.next + refresh } : assigned;
  }
  const plan = installPlan(d, assigned);
  return isWait(plan) ? plan : assigned.disks.wipes;
}

function retire(d: Draft, asked: typeof commands.RetireMachine.Type): Decision {
  const { keepDisks = false, force = false, reason = "" } = asked;
  const { phase, disks } = d.row;
  if (phase === "retired") return decided(d, { disks: [] });
  if (withNode.includes(phase) && !keepDisks) return reprovision(d, "retire", asked);
  const drains = phase === "active" || phase === "draining";
  if (!drains && !allows(phase, "MachineRetired")) return illegal(d, `first: aether machine fail ${d.id} --reason TEXT`);
  if (disks !== "clean" && !keepDisks) {
    const wiped =
      phase === "failed" ? `to wipe it, first: aether machine rescue ${d.id}; to keep its data` : "its disks cannot be wiped now";
    return illegal(d, `${wiped}: aether machine retire ${d.id} --keep-disks --reason TEXT`);
  }
  if (disks !== "clean" && reason.trim() === "") return needsReason("leaving data on its disks");
  const refusal = nodeRefusal(d, "retire-unwiped", asked, drains);
  if (refusal !== null) return refusal;
  if (drains) request(d, "retire-unwiped", force, reason);
  else {
    dismissAgent(d, `machine ${d.id} was retired`);
    d.add(events.MachineRetired.of(d.id, { reason, plan: null }));
  }
  return decided(d, { disks: [] });
}

function cancel(d: Draft): Decision {
  const { phase, plan, request: asked, consent: given, approval } = d.row;
  const why = `${d.actor} cancelled it`;
  if (phase === "rescue") return illegal(d, `aether machine rescue ${d.id} --end`);
  if (phase === "install-pending") d.add(events.MachinePlanWithdrawn.of(d.id, { reason: why, next: "ask" }));
  else if (plan !== null) fail(d, "cancelled", why);
  else if (asked !== null && (phase === "draining" || phase === "reprovisioning")) returnToService(d, why);
  else if ((asked ?? given ?? approval) !== null) d.add(events.MachineRequestCancelled.of(d.id, {}));
  else return illegal(d, "there is nothing to cancel");
  return decided(d);
}

/** What a verb would wipe now, or why it cannot. Nothing is recorded. */
export function previewWipes(d: Draft, verb: "install" | "release", asked: Omit<Asked, "id">): readonly DiskWipe[] | Rejection {
  const refusal = verb === "install" ? choose(d, { ...asked, id: d.id }, withNode.includes(d.row.phase) || d.row.serves) : null;
  if (refusal !== null) return refusal;
  const wipes = verb === "install" ? wipesOnInstall(d) : wipesOnLeaving(d);
  return isWait(wipes) ? blocked(d, wipes) : wipes;
}
