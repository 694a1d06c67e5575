/**
 * Decides the verbs that wipe a machine or give it up: install, reinstall, release and retire. verbs.ts explains how a verb is run.
 *
 * | verb | a machine with a node (`phasesWithNode`) | any other machine |
 * |---|---|---|
 * | install | is refused | `installWithoutNode` |
 * | reinstall | `reprovision` | `installWithoutNode` |
 * | release | `reprovision` | is refused |
 * | retire | `reprovision`; with `keepDisks`, `retireWithoutWipe` | `retireWithoutWipe` |
 *
 * A verb that wipes checks the phase, then whether the node may be given up, then the class, then whether a plan could be made, and last
 * whether the operator was shown the disks. Its answer lists the disks that will be wiped.
 */
import type { DiskWipe } from "../objects/disks.ts";
import { reject, type Decision, type Rejection } from "../../kernel/command.ts";
import { decided } from "./announce.ts";
import { assign } from "./assignment.ts";
import type { RetireMachine } from "./commands.ts";
import * as events from "./events.ts";
import { failedTestsHold, findDueTests } from "./hardware-tests.ts";
import { duplicateHold } from "./identity.ts";
import { agentOf, dataLeft, dismissAgent, isHeard, isMember, nodeOf, volumeConsentRefusal, workLeft } from "./its-node.ts";
import { hasChoice, recordChoice, recordConsent, recordRequest, type VerbOptions } from "./operator-intent.ts";
import { installPlan, wipesOnLeaving } from "./plans.ts";
import type { MachineTx } from "./transaction.ts";
import { allows, type Phase } from "./transitions.ts";
import { mustWait, needsReason, wrongPhase } from "./verb-refusals.ts";
import { isWait, type Verb, type Wait } from "./waits.ts";

export const phasesWithNode: readonly Phase[] = ["active", "draining", "rescue", "reprovisioning"];
export const phasesBeforePlan: readonly Phase[] = ["discovered", "inspected", "commissioned"];

export function install(tx: MachineTx, options: VerbOptions): Decision {
  if (phasesWithNode.includes(tx.row.phase)) return wrongPhase(tx, `to wipe it: aether machine reinstall ${tx.id}`);
  return installWithoutNode(tx, options);
}

export function reinstall(tx: MachineTx, options: VerbOptions): Decision {
  if (phasesWithNode.includes(tx.row.phase)) return reprovision(tx, "reinstall", options);
  return installWithoutNode(tx, options);
}

export function release(tx: MachineTx, options: VerbOptions): Decision {
  if (phasesWithNode.includes(tx.row.phase)) return reprovision(tx, "release", options);
  if (tx.row.phase === "failed") return wrongPhase(tx, `first: aether machine rescue ${tx.id}`);
  return wrongPhase(tx, "only a machine that has a node is released");
}

export function retire(tx: MachineTx, options: typeof RetireMachine.Type): Decision {
  const { phase } = tx.row;
  if (phase === "retired") return decidedWithWipes(tx, []);
  if (phasesWithNode.includes(phase) && options.keepDisks !== true) return reprovision(tx, "retire", options);
  return retireWithoutWipe(tx, options);
}

function installWithoutNode(tx: MachineTx, options: VerbOptions): Decision {
  const { phase, plan: presentPlan, serves } = tx.row;
  // The command may be repeated, but it cannot change a plan that exists.
  if (presentPlan !== null) {
    if (hasChoice(options)) return wrongPhase(tx, `first: aether machine cancel ${tx.id}`);
    return decidedWithWipes(tx, presentPlan.wipes);
  }
  if (phase === "retired") return wrongPhase(tx, `to use it again: aether machine forget ${tx.id}`);
  // A failed machine whose system still runs is reinstalled like an active one. Its own agent then boots the installer, and no other host
  // can take its place before.
  if (phase === "failed" && serves && isHeard(tx)) {
    tx.add(events.MachineActivated.of(tx.id, {}));
    return reprovision(tx, "reinstall", options);
  }
  const isInstalledOrFailed = !phasesBeforePlan.includes(phase);
  const nodeRefusal = validateGivingUpNode(tx, "install", options, { willDrain: false });
  if (nodeRefusal !== null) return nodeRefusal;
  const choiceRefusal = recordChoice(tx, options, { keepsProfile: isInstalledOrFailed && serves });
  if (choiceRefusal !== null) return choiceRefusal;
  // `duplicateHold` waits while another machine has a part of this one's identity, and `assign` while no class, name, address or disk fits.
  const assigned = duplicateHold(tx) ?? failedTestsHold(tx) ?? assign(tx);
  if (isWait(assigned)) return mustWait(tx, assigned);
  // It has failed before it was commissioned, and tests run only in `inspected`.
  if (phase === "failed" && tx.row.assignment === null && findDueTests(tx, assigned) !== null)
    return wrongPhase(tx, `its hardware is not tested yet; first: aether machine inspect ${tx.id}`);
  // `installPlan` waits while the system's artifact or its signatures are missing.
  const plan = installPlan(tx, assigned);
  if (isWait(plan)) return mustWait(tx, plan);
  const consentRefusal = recordConsent(tx, assigned.disks.wipes, options);
  if (consentRefusal !== null) return consentRefusal;
  // In the earlier phases `advance` makes the plan, now that the consent is recorded. In these two it would not.
  if (isInstalledOrFailed) {
    dismissAgent(tx, `machine ${tx.id} is installed again`);
    tx.add(events.MachinePlanned.of(tx.id, { plan, assignment: assigned.assignment }));
  }
  return decidedWithWipes(tx, plan.wipes);
}

/** Records the request and the consent to wipe a machine that has a node. `advance` then awaits the drain, reboots it and makes the plan. */
export function reprovision(tx: MachineTx, purpose: "reinstall" | "release" | "retire", options: VerbOptions): Decision {
  const { phase, plan, request } = tx.row;
  // Once the wipe is planned, the same verb may be repeated, but no other takes its place.
  if (plan !== null) {
    if (request?.purpose === purpose) return decidedWithWipes(tx, plan.wipes);
    return wrongPhase(tx, "wait for the end of its wipe");
  }
  const nodeRefusal = validateGivingUpNode(tx, purpose, options, { willDrain: isDrainAhead(phase) });
  if (nodeRefusal !== null) return nodeRefusal;
  if (purpose === "reinstall") {
    const choiceRefusal = recordChoice(tx, options, { keepsProfile: true });
    if (choiceRefusal !== null) return choiceRefusal;
  }
  const wipes = purpose === "reinstall" ? wipesOnInstall(tx) : wipesOnLeaving(tx);
  if (isWait(wipes)) return mustWait(tx, wipes);
  recordRequest(tx, purpose, options.force === true, options.reason ?? "");
  // The consent must follow the request, because `MachineRequestMade` clears it.
  const consentRefusal = recordConsent(tx, wipes, options);
  if (consentRefusal !== null) return consentRefusal;
  // A machine in a rescue does not pass through `draining`, from where `advance` would take this step.
  if (phase === "rescue") tx.add(events.MachineReprovisioningStarted.of(tx.id, {}));
  return decidedWithWipes(tx, wipes);
}

/**
 * Retires a machine and leaves its disks as they are. Disks that the cluster has written to need `keepDisks` and a reason. An active or
 * draining machine is retired after its drain, any other at once.
 */
function retireWithoutWipe(tx: MachineTx, options: typeof RetireMachine.Type): Decision {
  const { keepDisks = false, force = false, reason = "" } = options;
  const { phase, disks } = tx.row;
  const willDrain = isDrainAhead(phase);
  // The phases `installing`, `installed` and `rescue` do not lead to `retired`.
  if (!willDrain && !allows(phase, "MachineRetired")) return wrongPhase(tx, `first: aether machine fail ${tx.id} --reason TEXT`);
  const leavesData = disks !== "clean";
  if (leavesData && !keepDisks) {
    const advice =
      phase === "failed"
        ? `to wipe it, first: aether machine rescue ${tx.id}; to keep its data`
        : "its disks cannot be wiped now";
    return wrongPhase(tx, `${advice}: aether machine retire ${tx.id} --keep-disks --reason TEXT`);
  }
  if (leavesData && reason.trim() === "") return needsReason("leaving data on its disks");
  const nodeRefusal = validateGivingUpNode(tx, "retire-unwiped", options, { willDrain });
  if (nodeRefusal !== null) return nodeRefusal;
  if (willDrain) {
    recordRequest(tx, "retire-unwiped", force, reason);
  } else {
    dismissAgent(tx, `machine ${tx.id} was retired`);
    tx.add(events.MachineRetired.of(tx.id, { reason, plan: null }));
  }
  return decidedWithWipes(tx, []);
}

/** Why the machine's node cannot be given up, or null. Not even `force` gives up a member, or a node of the cluster's cloud provider. */
function validateGivingUpNode(
  tx: MachineTx,
  verb: Verb,
  options: VerbOptions,
  { willDrain }: { willDrain: boolean },
): Rejection | null {
  const { force = false, reason = "", confirmVolumes } = options;
  if (isMember(tx))
    return reject(
      "quorum_at_risk",
      `machine ${tx.id} runs the member ${nodeOf(tx)}`,
      `first remove that member: aether node shutdown ${nodeOf(tx)}`,
    );
  if (agentOf(tx)?.managed === true)
    return reject("conflict", `node ${nodeOf(tx)} belongs to the cluster's provider`, "aether cluster scale removes it");
  if (force) {
    if (reason.trim() === "") return needsReason("--force");
    // The operator must name each volume that `force` gives up.
    return volumeConsentRefusal(tx, verb, confirmVolumes);
  }
  // Work and volumes on the node are no reason to refuse if a drain follows: the phase `draining` waits for both.
  if (willDrain) return null;
  // `workLeft` waits for the end of the node's drain, and `dataLeft` while the node has the only copy of a volume.
  const wait = workLeft(tx, verb) ?? dataLeft(tx, verb);
  return wait === null ? null : mustWait(tx, wait);
}

/** The disks that an installation would wipe now, or why no plan could be made. */
export function wipesOnInstall(tx: MachineTx): readonly DiskWipe[] | Wait {
  const assigned = failedTestsHold(tx) ?? assign(tx);
  if (isWait(assigned)) {
    // A silent agent reports no change of the hardware, so the facts on record may be old.
    const mayHaveOldFacts = tx.row.serves && !isHeard(tx);
    if (!mayHaveOldFacts) return assigned;
    const refresh = `if its hardware has changed: aether machine rescue ${tx.id}, then aether machine inspect ${tx.id}`;
    return { ...assigned, next: `${assigned.next}; ${refresh}` };
  }
  const plan = installPlan(tx, assigned);
  return isWait(plan) ? plan : assigned.disks.wipes;
}

/** Whether a request that is made in this phase passes through `draining`. */
const isDrainAhead = (phase: Phase): boolean => phase === "active" || phase === "draining";

const decidedWithWipes = (tx: MachineTx, wipes: readonly { readonly id: string }[]): Decision =>
  decided(tx, { disks: wipes.map(({ id }) => id) });
