/**
 * The rules of the verbs, the commands that operators give about a machine. Each works on a `MachineTx`, whose row shows the events added
 * so far. `decided` then takes the steps that follow by themselves (advance.ts), and a rejection drops all events.
 */
import { agents, agentLifecycle } from "../../cluster/agent/state.ts";
import type { DiskWipe } from "../objects/disks.ts";
import { resolveClass } from "../objects/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Command, type Decide, type Decision, type Rejection } from "../../kernel/command.ts";
import { members } from "../../cluster/member/state.ts";
import { advance, fail, returnToService } from "./advance.ts";
import { assign, ownLabels } from "./assignment.ts";
import * as commands from "./commands.ts";
import { MachineTx } from "./transaction.ts";
import { decided, tooManyMachines } from "./announce.ts";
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
  volumeConsentRefusal,
  workLeft,
} from "./its-node.ts";
import { machinesMax } from "./limits.ts";
import { installPlan, ownConsent, wipesOnLeaving } from "./plans.ts";
import { findMachine, machines, shellUntil } from "./state.ts";
import { allows, type Phase } from "./transitions.ts";
import { isWait, type Verb, type Wait } from "./waits.ts";

type Asked = Omit<typeof commands.InstallMachine.Type, "type">;

const phasesWithNode: readonly Phase[] = ["active", "draining", "rescue", "reprovisioning"];
const phasesBeforePlan: readonly Phase[] = ["discovered", "inspected", "commissioned"];

export const noMachine = (name: string): Rejection =>
  reject("not_found", `there is no machine ${JSON.stringify(name.slice(0, 64))}`, "aether machine list shows the machines");
const illegal = (tx: MachineTx, hint: string): Rejection =>
  reject("illegal_transition", `machine ${tx.id} is ${tx.row.phase}`, hint);
const blocked = (tx: MachineTx, wait: Wait): Rejection =>
  reject("conflict", `machine ${tx.id} has to wait for ${wait.for}`, wait.next);

export const verbRules = [
  commands.ApproveMachine.decidedBy(withTx(approve)),
  commands.InstallMachine.decidedBy(
    withTx((tx, asked) =>
      phasesWithNode.includes(tx.row.phase) ? illegal(tx, `to wipe it: aether machine reinstall ${tx.id}`) : install(tx, asked),
    ),
  ),
  commands.ReinstallMachine.decidedBy(
    withTx((tx, asked) => (phasesWithNode.includes(tx.row.phase) ? reprovision(tx, "reinstall", asked) : install(tx, asked))),
  ),
  commands.ReleaseMachine.decidedBy(
    withTx((tx, asked) =>
      phasesWithNode.includes(tx.row.phase)
        ? reprovision(tx, "release", asked)
        : illegal(
            tx,
            tx.row.phase === "failed" ? `first: aether machine rescue ${tx.id}` : "only a machine that has a node is released",
          ),
    ),
  ),
  commands.RetireMachine.decidedBy(withTx(retire)),
  commands.RescueMachine.decidedBy(
    withTx((tx, { force = false, reason = "" }) => {
      const { phase, rescueEnded, inspecting } = tx.row;
      // A rescue whose shell is still open needs no new request.
      if (phase === "rescue" && !rescueEnded && !inspecting && tx.now < shellUntil(tx.row)) return decided(tx);
      if (phase !== "active" && phase !== "rescue" && !allows(phase, "MachineRescueEntered"))
        return illegal(tx, "only a machine that has a system, or has failed, is rescued");
      if (isMember(tx) && !isNodeDrained(tx))
        return reject(
          "quorum_at_risk",
          `machine ${tx.id} runs the member ${nodeOf(tx)}`,
          `first: aether node drain ${nodeOf(tx)}`,
        );
      const shortfall = shortfallWithout(tx);
      if (shortfall !== null)
        return reject("quorum_at_risk", `${nodeOf(tx)} cannot be spared: ${shortfall}`, "bring members back, or add some first");
      recordRequest(tx, "rescue", force, reason);
      return decided(tx);
    }),
  ),
  commands.EndMachineRescue.decidedBy(
    withTx((tx) => {
      if (tx.row.phase !== "rescue")
        return tx.row.request?.purpose === "rescue" ? cancel(tx) : illegal(tx, "there is no rescue to end");
      if (!tx.row.rescueEnded) tx.add(events.MachineRescueEnded.of(tx.id, {}));
      return decided(tx);
    }),
  ),
  commands.InspectMachine.decidedBy(
    withTx((tx) => {
      const { phase, serves, grant } = tx.row;
      if (phase === "retired" || grant !== null) return illegal(tx, "it cannot be inspected now");
      const isAfresh = phase === "failed" && !serves && agentOf(tx) === undefined;
      tx.add((isAfresh ? events.MachineRediscovered : events.MachineInspectionRequested).of(tx.id, {}));
      return decided(tx);
    }),
  ),
  commands.CancelMachine.decidedBy(withTx(cancel)),
  commands.FailMachine.decidedBy(
    withTx((tx, { reason }) => {
      if (tx.row.phase === "failed") return decided(tx);
      if (reason.trim() === "") return needsReason("marking it as failed");
      if (!allows(tx.row.phase, "MachineFailed")) return illegal(tx, `to take it out of use: aether machine retire ${tx.id}`);
      fail(tx, "operator", reason);
      return decided(tx);
    }),
  ),
  commands.ForgetMachine.decidedBy(
    withTx((tx) => {
      if (tx.row.phase !== "retired") return illegal(tx, `first: aether machine retire ${tx.id}`);
      const versions = tx.world.by(inventories, "machine", tx.id).map(({ id }) => InventoryForgotten.of(id, {}));
      return { events: [...versions, events.MachineForgotten.of(tx.id, {})] };
    }),
  ),
  commands.AdoptMachine.decidedBy((world, { id: node }, context) => {
    const agent = world.get(agents, node)?.row;
    if (agent === undefined || agent.key === null || agentLifecycle(agent) !== "active") {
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
    const tx = new MachineTx(world, findMachine(world, node) === undefined ? node : `m-${context.bits.slice(0, 12)}`, context);
    const { limits: _limits, ...profile } = agent.profile;
    const failureDomain = profile.labels["failure-domain"] ?? null;
    const assignment = { node, ...profile, failureDomain, address: null, source: "adopted", rule: null } as const;
    tx.add(events.MachineAdopted.of(tx.id, { assignment, agentKey: agent.key }));
    return decided(tx, { machine: tx.id });
  }),
  commands.AdvanceMachine.decidedBy((world, { id }, context) =>
    world.get(machines, id) === undefined ? { events: [] } : decided(new MachineTx(world, id, context)),
  ),
];

/** The rule sees the machine after the steps that were due. */
function withTx<C extends Command>(rule: (tx: MachineTx, command: C) => Decision): Decide<C> {
  return (world, command, context) => {
    if (world.get(machines, command.id) === undefined) return noMachine(command.id);
    const tx = new MachineTx(world, command.id, context);
    advance(tx);
    return rule(tx, command);
  };
}

const needsReason = (what: string): Rejection =>
  reject("invalid", `${what} needs a reason`, "say why with --reason TEXT: it stays in the history");

function approve(tx: MachineTx, asked: Asked): Decision {
  const { phase, clash, hardwareChanged, serves } = tx.row;
  const isChoosing = (asked.class ?? asked.pool ?? asked.node) !== undefined;
  if (!phasesBeforePlan.includes(phase) && isChoosing)
    return illegal(tx, `to give it another class: aether machine reinstall ${tx.id} --class CLASS`);
  if (phase === "retired") return illegal(tx, `to use it again: aether machine forget ${tx.id}`);
  const isDuplicate = duplicateHold(tx) !== null;
  if (phase === "failed" && !isDuplicate) {
    if (!serves) return illegal(tx, `it has no system that has served: aether machine install ${tx.id}`);
    if (!isHeard(tx)) return illegal(tx, `its agent is not heard: boot it from its disk, or: aether machine reinstall ${tx.id}`);
    returnToService(tx, "");
  }
  const refusal = chooseClass(tx, asked);
  if (refusal !== null) return refusal;
  if (phasesBeforePlan.includes(tx.row.phase) || isDuplicate || clash !== null || hardwareChanged)
    tx.add(events.MachineApproved.of(tx.id, { distinct: isDuplicate, cluster: tx.cluster }));
  return decided(tx);
}

/** Records class, pool and name, where they are given or where the machine has a node whose profile it keeps. */
function chooseClass(tx: MachineTx, asked: Asked, keepsProfile = false): Rejection | null {
  if (!keepsProfile && (asked.class ?? asked.pool ?? asked.node) === undefined) return null;
  const { assignment, choice: before } = tx.row;
  const has = (keepsProfile ? agentOf(tx)?.profile : undefined) ?? assignment ?? before;
  const name = asked.class ?? has?.class;
  if (name === undefined) return reject("invalid", `machine ${tx.id} has no class yet`, "name one with --class");
  const resolved = resolveClass(tx.world, name);
  if (typeof resolved === "string")
    return reject("conflict", resolved, "name another with --class; aether fleet class list shows them");
  const node = asked.node ?? assignment?.node ?? before?.node ?? null;
  const choice = { class: name, pool: asked.pool ?? has?.pool ?? "default", labels: ownLabels(tx, has), node };
  if (!isSameJson(choice, before)) tx.add(events.MachineClassChosen.of(tx.id, choice));
  if (!phasesBeforePlan.includes(tx.row.phase)) return null;
  // Unassign first: that voids what was approved for the old assignment.
  if (tx.row.phase === "commissioned") tx.add(events.MachineUnassigned.of(tx.id, { reason: "an operator has chosen its class" }));
  return null;
}

/** Records the operator's consent. It is refused if it would cover a disk that the operator was not shown. */
function recordConsent(tx: MachineTx, wipes: readonly DiskWipe[], { disks: shown }: Asked): Rejection | null {
  const given = ownConsent(tx, wipes);
  if (shown !== undefined && given.disks.some((id) => !shown.includes(id)))
    return reject(
      "stale",
      `machine ${tx.id} would have other disks wiped: ${given.disks.join(", ")}`,
      `see: aether fleet enrollment explain ${tx.id}`,
    );
  tx.add(events.WipeConsented.of(tx.id, given));
  return null;
}

/** Why its node cannot be given up, or null. With `drains` a drain will follow, so work and data on the node are no reason yet. */
function nodeRefusal(tx: MachineTx, verb: Verb, asked: Asked, drains: boolean): Rejection | null {
  const { force = false, reason = "", confirmVolumes } = asked;
  if (isMember(tx))
    return reject(
      "quorum_at_risk",
      `machine ${tx.id} runs the member ${nodeOf(tx)}`,
      `first remove that member: aether node shutdown ${nodeOf(tx)}`,
    );
  if (agentOf(tx)?.managed === true)
    return reject("conflict", `node ${nodeOf(tx)} belongs to the cluster's provider`, "aether cluster scale removes it");
  if (force) return reason.trim() === "" ? needsReason("--force") : volumeConsentRefusal(tx, verb, confirmVolumes);
  const wait = drains ? null : (workLeft(tx, verb) ?? dataLeft(tx, verb));
  return wait === null ? null : blocked(tx, wait);
}

function install(tx: MachineTx, asked: Asked): Decision {
  const { phase, plan: running } = tx.row;
  const isChoosing = (asked.class ?? asked.pool ?? asked.node) !== undefined;
  if (running !== null)
    return isChoosing
      ? illegal(tx, `first: aether machine cancel ${tx.id}`)
      : decided(tx, { disks: running.wipes.map(({ id }) => id) });
  if (phase === "retired") return illegal(tx, `to use it again: aether machine forget ${tx.id}`);
  // Its system still runs, so it is reinstalled like an active machine: its own agent boots the installer, and no other host can take its
  // place before.
  if (phase === "failed" && tx.row.serves && isHeard(tx)) {
    tx.add(events.MachineActivated.of(tx.id, {}));
    return reprovision(tx, "reinstall", asked);
  }
  const isAgain = !phasesBeforePlan.includes(phase);
  const refusal = nodeRefusal(tx, "install", asked, false) ?? chooseClass(tx, asked, isAgain && tx.row.serves);
  if (refusal !== null) return refusal;
  const assigned = duplicateHold(tx) ?? assign(tx);
  if (isWait(assigned)) return blocked(tx, assigned);
  const plan = installPlan(tx, assigned);
  if (isWait(plan)) return blocked(tx, plan);
  const unseen = recordConsent(tx, assigned.disks.wipes, asked);
  if (unseen !== null) return unseen;
  // A machine that has had no plan yet gets it from `advance`, now that the consent is recorded.
  if (isAgain) {
    dismissAgent(tx, `machine ${tx.id} is installed again`);
    tx.add(events.MachinePlanned.of(tx.id, { plan, assignment: assigned.assignment }));
  }
  return decided(tx, { disks: plan.wipes.map(({ id }) => id) });
}

function recordRequest(tx: MachineTx, purpose: events.Purpose, force: boolean, reason: string): void {
  const wasDrained = tx.row.request?.wasDrained ?? isNodeDrained(tx);
  tx.add(events.MachineRequestMade.of(tx.id, { purpose, reason, force, wasDrained }));
  drainNode(tx, `${purpose} of machine ${tx.id}`);
  if (tx.row.phase === "active") tx.add(events.MachineDrainStarted.of(tx.id, {}));
}

export function reprovision(tx: MachineTx, purpose: "reinstall" | "release" | "retire", asked: Asked): Decision {
  const { phase, plan } = tx.row;
  if (plan !== null)
    return tx.row.request?.purpose === purpose
      ? decided(tx, { disks: plan.wipes.map(({ id }) => id) })
      : illegal(tx, "wait for the end of its wipe");
  const refusal =
    nodeRefusal(tx, purpose, asked, phase === "active" || phase === "draining") ??
    (purpose === "reinstall" ? chooseClass(tx, asked, true) : null);
  if (refusal !== null) return refusal;
  const wipes = purpose === "reinstall" ? wipesOnInstall(tx) : wipesOnLeaving(tx);
  if (isWait(wipes)) return blocked(tx, wipes);
  recordRequest(tx, purpose, asked.force === true, asked.reason ?? "");
  // The consent must follow the request, because `MachineRequestMade` clears it.
  const unseen = recordConsent(tx, wipes, asked);
  if (unseen !== null) return unseen;
  if (phase === "rescue") tx.add(events.MachineReprovisioningStarted.of(tx.id, {}));
  return decided(tx, { disks: wipes.map(({ id }) => id) });
}

function wipesOnInstall(tx: MachineTx): readonly DiskWipe[] | Wait {
  const assigned = assign(tx);
  if (isWait(assigned)) {
    const refresh = `; if its hardware has changed: aether machine rescue ${tx.id}, then aether machine inspect ${tx.id}`;
    return tx.row.serves && !isHeard(tx) ? { ...assigned, next: assigned.next + refresh } : assigned;
  }
  const plan = installPlan(tx, assigned);
  return isWait(plan) ? plan : assigned.disks.wipes;
}

function retire(tx: MachineTx, asked: typeof commands.RetireMachine.Type): Decision {
  const { keepDisks = false, force = false, reason = "" } = asked;
  const { phase, disks } = tx.row;
  if (phase === "retired") return decided(tx, { disks: [] });
  if (phasesWithNode.includes(phase) && !keepDisks) return reprovision(tx, "retire", asked);
  const drains = phase === "active" || phase === "draining";
  if (!drains && !allows(phase, "MachineRetired")) return illegal(tx, `first: aether machine fail ${tx.id} --reason TEXT`);
  if (disks !== "clean" && !keepDisks) {
    const wiped =
      phase === "failed"
        ? `to wipe it, first: aether machine rescue ${tx.id}; to keep its data`
        : "its disks cannot be wiped now";
    return illegal(tx, `${wiped}: aether machine retire ${tx.id} --keep-disks --reason TEXT`);
  }
  if (disks !== "clean" && reason.trim() === "") return needsReason("leaving data on its disks");
  const refusal = nodeRefusal(tx, "retire-unwiped", asked, drains);
  if (refusal !== null) return refusal;
  if (drains) recordRequest(tx, "retire-unwiped", force, reason);
  else {
    dismissAgent(tx, `machine ${tx.id} was retired`);
    tx.add(events.MachineRetired.of(tx.id, { reason, plan: null }));
  }
  return decided(tx, { disks: [] });
}

export function cancel(tx: MachineTx): Decision {
  const { phase, plan, request: asked, consent: given, approval } = tx.row;
  const why = `${tx.actor} cancelled it`;
  if (phase === "rescue") return illegal(tx, `aether machine rescue ${tx.id} --end`);
  if (phase === "install-pending") tx.add(events.MachinePlanWithdrawn.of(tx.id, { reason: why, next: "ask" }));
  else if (plan !== null) fail(tx, "cancelled", why);
  else if (asked !== null && (phase === "draining" || phase === "reprovisioning")) returnToService(tx, why);
  else if ((asked ?? given ?? approval) !== null) tx.add(events.MachineRequestCancelled.of(tx.id, {}));
  else return illegal(tx, "there is nothing to cancel");
  return decided(tx);
}

/** What a verb would wipe now, or why it cannot. Nothing is recorded. */
export function previewWipes(
  tx: MachineTx,
  verb: "install" | "release",
  asked: Omit<Asked, "id">,
): readonly DiskWipe[] | Rejection {
  const refusal =
    verb === "install" ? chooseClass(tx, { ...asked, id: tx.id }, phasesWithNode.includes(tx.row.phase) || tx.row.serves) : null;
  if (refusal !== null) return refusal;
  const wipes = verb === "install" ? wipesOnInstall(tx) : wipesOnLeaving(tx);
  return isWait(wipes) ? blocked(tx, wipes) : wipes;
}
