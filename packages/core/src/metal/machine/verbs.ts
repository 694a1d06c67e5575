/**
 * Decides the verbs, the commands that operators give about a machine. Install, reinstall, release and retire are in wiping-verbs.ts.
 *
 * A verb runs in three steps on a `MachineTx`, whose row shows the events that were added so far:
 * 1. `onMachine` refuses an unknown machine, and takes the steps that were due (advance.ts). So the verb sees the true phase.
 * 2. The verb's rule refuses, or adds events. The first refusal in a rule wins, and drops all events of the transaction.
 * 3. `decided` takes the steps that follow by themselves, and returns all events for one log entry.
 *
 * A machine `serves` if it has been active with the system that it has now. `isHeard` means that its agent is reachable and not revoked.
 */
import { agents, agentLifecycle, type AgentRow } from "../../cluster/agent/state.ts";
import type { DiskWipe } from "../objects/disks.ts";
import { reject, type Command, type Decide, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { members } from "../../cluster/member/state.ts";
import { advance, fail, returnToService } from "./advance.ts";
import * as commands from "./commands.ts";
import { MachineTx } from "./transaction.ts";
import { decided, tooManyMachines } from "./announce.ts";
import * as events from "./events.ts";
import { duplicateHold } from "./identity.ts";
import { inventories, InventoryForgotten } from "./inventories.ts";
import { agentOf, isHeard, isMember, isNodeDrained, nodeOf, shortfallWithout } from "./its-node.ts";
import { machinesMax } from "./limits.ts";
import { hasChoice, recordChoice, recordRequest, type VerbOptions } from "./operator-intent.ts";
import { wipesOnLeaving } from "./plans.ts";
import { findMachine, machines, shellUntil } from "./state.ts";
import { allows } from "./transitions.ts";
import { mustWait, needsReason, wrongPhase } from "./verb-refusals.ts";
import { isWait } from "./waits.ts";
import { install, phasesBeforePlan, phasesWithNode, reinstall, release, retire, wipesOnInstall } from "./wiping-verbs.ts";
import { whyAgentIsUnfit } from "../../old-data/old-agent-work.ts";

export const verbRules = [
  commands.ApproveMachine.decidedBy(onMachine(approve)),
  commands.InstallMachine.decidedBy(onMachine(install)),
  commands.ReinstallMachine.decidedBy(onMachine(reinstall)),
  commands.ReleaseMachine.decidedBy(onMachine(release)),
  commands.RetireMachine.decidedBy(onMachine(retire)),
  commands.RescueMachine.decidedBy(onMachine(rescue)),
  commands.EndMachineRescue.decidedBy(onMachine(endRescue)),
  commands.InspectMachine.decidedBy(onMachine(inspect)),
  commands.CancelMachine.decidedBy(onMachine(cancel)),
  commands.FailMachine.decidedBy(onMachine(markFailed)),
  commands.ForgetMachine.decidedBy(onMachine(forget)),
  commands.AdoptMachine.decidedBy(adopt),
  commands.AdvanceMachine.decidedBy(takeDueSteps),
];

export const noMachine = (name: string): Rejection =>
  reject("not_found", `there is no machine ${JSON.stringify(name.slice(0, 64))}`, "aether machine list shows the machines");

export function onMachine<C extends Command>(rule: (tx: MachineTx, command: C) => Decision): Decide<C> {
  return (world, command, context) => {
    if (world.get(machines, command.id) === undefined) return noMachine(command.id);
    const tx = new MachineTx(world, command.id, context);
    advance(tx);
    return rule(tx, command);
  };
}

/**
 * An approval does what the machine waits for: it allows an installation onto empty disks, lifts a hold, accepts changed hardware, or
 * returns a failed machine whose system still runs to service. If there is nothing to approve, it succeeds and records nothing.
 */
function approve(tx: MachineTx, options: VerbOptions): Decision {
  const { phase, clash, hardwareChanged, serves } = tx.row;
  const isBeforePlan = phasesBeforePlan.includes(phase);
  if (!isBeforePlan && hasChoice(options))
    return wrongPhase(tx, `to give it another class: aether machine reinstall ${tx.id} --class CLASS`);
  if (phase === "retired") return wrongPhase(tx, `to use it again: aether machine forget ${tx.id}`);
  // A duplicate shares a part of its identity with another machine. A failed duplicate gets its approval, but stays failed.
  const isDuplicate = duplicateHold(tx) !== null;
  if (phase === "failed" && !isDuplicate) {
    if (!serves) return wrongPhase(tx, `it has no system that has served: aether machine install ${tx.id}`);
    if (!isHeard(tx))
      return wrongPhase(tx, `its agent is not heard: boot it from its disk, or: aether machine reinstall ${tx.id}`);
    returnToService(tx, "");
  }
  const choiceRefusal = recordChoice(tx, options, { keepsProfile: false });
  if (choiceRefusal !== null) return choiceRefusal;
  const hasTwoInstallers = clash !== null;
  if (isBeforePlan || isDuplicate || hasTwoInstallers || hardwareChanged)
    tx.add(events.MachineApproved.of(tx.id, { distinct: isDuplicate, cluster: tx.cluster }));
  return decided(tx);
}

/** Requests a shell in the installer, with the disks untouched. `force` skips the wait for the drain, but neither check of a member. */
function rescue(tx: MachineTx, { force = false, reason = "" }: typeof commands.RescueMachine.Type): Decision {
  const { phase, rescueEnded, inspecting } = tx.row;
  // A rescue whose shell is still open needs no new request. In any other rescue, a new request opens the shell again.
  const isShellOpen = phase === "rescue" && !rescueEnded && !inspecting && tx.now < shellUntil(tx.row);
  if (isShellOpen) return decided(tx);
  // The phases `installed`, `draining` and `failed` lead to `rescue`, and an active machine gets there through `draining`.
  const canBeRescued = phase === "active" || phase === "rescue" || allows(phase, "MachineRescueEntered");
  if (!canBeRescued) return wrongPhase(tx, "only a machine that has a system, or has failed, is rescued");
  // A request drains no member, because only the member's own drain protects the quorum.
  if (isMember(tx) && !isNodeDrained(tx))
    return reject("quorum_at_risk", `machine ${tx.id} runs the member ${nodeOf(tx)}`, `first: aether node drain ${nodeOf(tx)}`);
  // A drained member still votes. So if it is reachable, the quorum must be able to spare it.
  const shortfall = shortfallWithout(tx);
  if (shortfall !== null)
    return reject("quorum_at_risk", `${nodeOf(tx)} cannot be spared: ${shortfall}`, "bring members back, or add some first");
  recordRequest(tx, "rescue", force, reason);
  return decided(tx);
}

/** Ends a rescue, or cancels one that was requested and has not begun. */
function endRescue(tx: MachineTx): Decision {
  const { phase, request, rescueEnded } = tx.row;
  if (phase === "rescue") {
    if (!rescueEnded) tx.add(events.MachineRescueEnded.of(tx.id, {}));
    return decided(tx);
  }
  if (request?.purpose === "rescue") return cancel(tx);
  return wrongPhase(tx, "there is no rescue to end");
}

/** Asks the machine's installer or agent for fresh facts. A failed machine without a system or an agent starts over as `discovered`. */
function inspect(tx: MachineTx): Decision {
  const { phase, serves, grant } = tx.row;
  const hasInstallToken = grant !== null;
  if (phase === "retired" || hasInstallToken) return wrongPhase(tx, "it cannot be inspected now");
  const startsOver = phase === "failed" && !serves && agentOf(tx) === undefined;
  if (startsOver) tx.add(events.MachineRediscovered.of(tx.id, {}));
  else tx.add(events.MachineInspectionRequested.of(tx.id, {}));
  return decided(tx);
}

/** Takes back a plan, a request, a consent or an approval. */
export function cancel(tx: MachineTx): Decision {
  const { phase, plan, request, consent, approval } = tx.row;
  const why = `${tx.actor} cancelled it`;
  if (phase === "rescue") return wrongPhase(tx, `aether machine rescue ${tx.id} --end`);
  if (phase === "install-pending") {
    // The machine is `commissioned` again. With `ask` no rule consents for it any more, or it would get its next plan at once.
    tx.add(events.MachinePlanWithdrawn.of(tx.id, { reason: why, next: "ask" }));
  } else if (plan !== null) {
    // An installation has begun, or a wipe is planned and the old agent is dismissed. Neither can be undone.
    fail(tx, "cancelled", why);
  } else if (request !== null && (phase === "draining" || phase === "reprovisioning")) {
    // The node is undrained too, unless it was drained before the request. A machine that does not serve fails instead.
    returnToService(tx, why);
  } else if (request !== null || consent !== null || approval !== null) {
    tx.add(events.MachineRequestCancelled.of(tx.id, {}));
  } else {
    return wrongPhase(tx, "there is nothing to cancel");
  }
  return decided(tx);
}

/** `fail` drains the machine's node, or dismisses an agent that has never reported. */
function markFailed(tx: MachineTx, { reason }: typeof commands.FailMachine.Type): Decision {
  if (tx.row.phase === "failed") return decided(tx);
  if (reason.trim() === "") return needsReason("marking it as failed");
  // The phases `inspected`, `commissioned`, `draining` and `retired` do not lead to `failed`.
  if (!allows(tx.row.phase, "MachineFailed")) return wrongPhase(tx, `to take it out of use: aether machine retire ${tx.id}`);
  fail(tx, "operator", reason);
  return decided(tx);
}

/** Deletes a retired machine and its inventories, so that its hardware can enroll again. */
function forget(tx: MachineTx): Decision {
  if (tx.row.phase !== "retired") return wrongPhase(tx, `first: aether machine retire ${tx.id}`);
  const forgottenInventories = tx.world.by(inventories, "machine", tx.id).map(({ id }) => InventoryForgotten.of(id, {}));
  return { events: [...forgottenInventories, events.MachineForgotten.of(tx.id, {})] };
}

/** Makes an active machine of a node that has joined by itself, without an installation. The command's id is the node's name. */
function adopt(world: World, { id: node }: typeof commands.AdoptMachine.Type, context: DecideContext): Decision {
  const agent = world.get(agents, node)?.row;
  if (agent === undefined || agent.key === null || agentLifecycle(agent) !== "active") {
    const isMemberOnly = world.get(members, node) !== undefined;
    const message = isMemberOnly ? `node ${node} is a member without an agent` : `there is no node ${node}`;
    return reject("not_found", message, "aether node list shows the nodes and their roles");
  }
  const [known] = world.by(machines, "node", node);
  if (known !== undefined) {
    const isSameHost = known.row.agentKey === agent.key;
    if (isSameHost) return { events: [], answer: { machine: known.id } };
    return reject(
      "conflict",
      `machine ${known.id} has the name ${node} for its node`,
      `first: aether machine retire ${known.id}`,
    );
  }
  if (agent.report === null)
    return reject("not_ready", `the agent of node ${node} has not reported yet`, "start it, then try again");
  const unfit = whyAgentIsUnfit(world, node);
  if (unfit !== null) return reject("conflict", `the agent of node ${node} ${unfit}`, "see: aether cluster upgrade --help");
  if (world.count(machines) >= machinesMax) return tooManyMachines;
  // The machine is named after its node, unless another machine has that name.
  const isNameFree = findMachine(world, node) === undefined;
  const tx = new MachineTx(world, isNameFree ? node : `m-${context.bits.slice(0, 12)}`, context);
  tx.add(events.MachineAdopted.of(tx.id, { assignment: adoptedAssignment(node, agent), agentKey: agent.key }));
  return decided(tx, { machine: tx.id });
}

function adoptedAssignment(node: string, agent: AgentRow) {
  const { limits: _limits, ...profile } = agent.profile;
  const failureDomain = profile.labels["failure-domain"] ?? null;
  return { node, ...profile, failureDomain, address: null, source: "adopted", rule: null } as const;
}

/** The controller's command. A machine that was forgotten meanwhile is no error. */
function takeDueSteps(world: World, { id }: typeof commands.AdvanceMachine.Type, context: DecideContext): Decision {
  if (world.get(machines, id) === undefined) return { events: [] };
  return decided(new MachineTx(world, id, context));
}

/** The disks that a verb would wipe now, or why it cannot tell. The node is not checked, and the caller drops the events of `tx`. */
export function previewWipes(
  tx: MachineTx,
  verb: "install" | "release",
  options: Omit<VerbOptions, "id">,
): readonly DiskWipe[] | Rejection {
  if (verb === "install") {
    const keepsProfile = phasesWithNode.includes(tx.row.phase) || tx.row.serves;
    const choiceRefusal = recordChoice(tx, { ...options, id: tx.id }, { keepsProfile });
    if (choiceRefusal !== null) return choiceRefusal;
  }
  const wipes = verb === "install" ? wipesOnInstall(tx) : wipesOnLeaving(tx);
  return isWait(wipes) ? mustWait(tx, wipes) : wipes;
}
