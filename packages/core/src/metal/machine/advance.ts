/**
 * Decides the steps that a machine takes without an operator, and what it waits for when it can take none. The controller, the installer's
 * order and `aether machine show` all ask `advance`, so they cannot disagree. transitions.ts lists the legal steps.
 *
 *   discovered → inspected → commissioned → install-pending → installing → installed → active
 *   active → draining → active | rescue | retired | reprovisioning → install-pending (reinstall) | inspected (release) | retired
 *
 * Each round of `advance` does three things in this order, so that no rule acts on a token that is void:
 * 1. An install token that was not used in time expires.
 * 2. An installer whose image token was revoked is dismissed.
 * 3. The rule of the machine's phase runs. Within a rule, the first condition that holds decides.
 * `tx.add` applies an event to `tx.row` at once, and the rounds go on until one adds no event. So one log entry can hold several steps.
 *
 * Words used below:
 * - `row.boot` is the installer that runs on the machine, or null. `row.grant` is that installer's install token.
 * - A machine `serves` if it has been active with the system that it has now.
 * - `agentOf` is the agent with the machine's key, until that agent has left. `isHeard` means that it is reachable and not revoked.
 * - `dismissAgent` makes the node leave the cluster, so that its key is refused from then on.
 * - Two holds wait for an operator: `clashHold` when two running installers have the machine's identity, and `duplicateHold` when
 *   another machine has a part of that identity.
 */
import { isOutdated } from "../../cluster/agent/state.ts";
import { nodeClasses } from "../objects/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { assign, type Assigned } from "./assignment.ts";
import type { MachineTx } from "./transaction.ts";
import * as events from "./events.ts";
import { endSilentTests, waitForTests } from "./hardware-tests.ts";
import { clashHold, duplicateHold } from "./identity.ts";
import {
  agentOf,
  dataLeft,
  dismissAgent,
  disruptMember,
  drainNode,
  isHeard,
  isNodeDrained,
  isOnDuty,
  nodeOf,
  undrainNode,
  workLeft,
} from "./its-node.ts";
import { attemptsMax, badAttemptsMax, machineTimes, slotsMax, slotsSetting } from "./limits.ts";
import { consentFor, consentWait, covers, installPlan, wipePlan, wipesOnLeaving } from "./plans.ts";
import { phaseDeadline, isBootRevoked, machines, tokenExpiry } from "./state.ts";
import type { Phase } from "./transitions.ts";
import { command, isWait, waitForOperator, type Verb, type Wait } from "./waits.ts";

/** A rule either adds the events of one step to the transaction, or returns what is missing. If it does neither, the machine is at rest. */
type Rule = (tx: MachineTx) => Wait | void;

type AssignmentCheck =
  | { readonly is: "valid"; readonly assigned: Assigned }
  | { readonly is: "outdated"; readonly reason: string };
type Withdrawal = Omit<typeof events.MachinePlanWithdrawn.Type, "type" | "v" | "id">;
type Failure = { readonly reason: events.FailureReason; readonly evidence: string };

const roundsMax = 12;

const rules: Readonly<Record<Phase, Rule>> = {
  discovered: advanceDiscovered,
  inspected: advanceInspected,
  commissioned: advanceCommissioned,
  "install-pending": advanceInstallPending,
  installing: advanceInstalling,
  installed: advanceInstalled,
  active: advanceActive,
  draining: advanceDraining,
  reprovisioning: advanceReprovisioning,
  rescue: advanceRescue,
  failed: advanceFailed,
  retired: () => undefined,
};

/** Takes all steps that can be taken. Returns what the machine then waits for, or null if it is at rest. */
export function advance(tx: MachineTx): Wait | null {
  for (let round = 0; round < roundsMax; round++) {
    const eventsBefore = tx.events.length;
    if (hasPassed(tx, tokenExpiry(tx.row))) tx.add(events.InstallTokenExpired.of(tx.id, {}));
    if (isBootRevoked(tx.world, tx.row)) tx.add(events.InstallerDismissed.of(tx.id, {}));
    const wait = rules[tx.row.phase](tx);
    if (tx.events.length === eventsBefore) return wait ?? null;
  }
  throw new Error(`machine ${tx.id} does not come to rest: ${tx.events.map(({ type }) => type).join(", ")}`);
}

/**
 * Fails the machine, which voids its plan, consent and request. An agent that has never reported is dismissed, unless the machine has
 * served. Any other node stays in the cluster until an operator decides. `drainNode` drains it if it is on duty and is no member.
 */
export function fail(tx: MachineTx, reason: events.FailureReason, evidence: string): void {
  const hasUnusedAgent = agentOf(tx)?.report === null && !tx.row.serves;
  if (hasUnusedAgent) dismissAgent(tx, "its installation failed");
  else drainNode(tx, `machine ${tx.id} failed`);
  tx.add(events.MachineFailed.of(tx.id, { reason, evidence }));
}

/**
 * Ends an operator's request before the machine's system is wiped, and makes the machine active. The node is undrained, unless it was
 * drained before the request. A machine that has never served with its system fails instead.
 */
export function returnToService(tx: MachineTx, why: string): void {
  if (!tx.row.serves) return fail(tx, "cancelled", why);
  const staysDrained = tx.row.request?.wasDrained === true;
  // No transition leads from `reprovisioning` to `active`, so the way goes through `failed`.
  if (tx.row.phase === "reprovisioning") tx.add(events.MachineFailed.of(tx.id, { reason: "cancelled", evidence: why }));
  if (!staysDrained) undrainNode(tx);
  tx.add(events.MachineActivated.of(tx.id, {}));
}

/** Orders the machine's agent to reboot into the installer, unless it has that order already. */
export function orderReboot(tx: MachineTx): void {
  if (tx.row.reboot !== null) return;
  const currentBoot = agentOf(tx)?.report?.stamp.boot ?? null;
  tx.add(events.MachineRebootOrdered.of(tx.id, { boot: currentBoot }));
}

function advanceDiscovered(tx: MachineTx): Wait | void {
  if (tx.row.boot?.inspected === true) return tx.add(events.MachineInspected.of(tx.id, {}));
  if (isOverdue(tx)) return fail(tx, "inspection-timeout", `no facts came within ${formatMinutes(machineTimes.inspectMs)}`);
  return clashHold(tx) ?? waitForFacts(tx) ?? waitForImage(tx);
}

/**
 * `assign` gives the class, name, address and disks that the enrollment rules or an operator's choice yield now, or else a wait. A machine
 * that fits no rule does not fail and has no deadline, because a change of the fleet file is enough for it to go on. The hardware tests come
 * last, because the class chooses them.
 */
function advanceInspected(tx: MachineTx): Wait | void {
  const assigned = clashHold(tx) ?? waitForFacts(tx) ?? duplicateHold(tx) ?? assign(tx);
  if (isOverdue(tx)) return endSilentTests(tx, { areCalledOff: isWait(assigned) && waitForFacts(tx) === null });
  if (isWait(assigned)) return assigned;
  const testsWait = waitForTests(tx, assigned);
  if (testsWait !== null) return testsWait;
  const inventory = tx.row.inventory?.digest ?? "";
  return tx.add(events.MachineCommissioned.of(tx.id, { assignment: assigned.assignment, inventory }));
}

/** Makes the plan once a consent covers its disks. An outdated assignment sends the machine back to `inspected`, without its approval. */
function advanceCommissioned(tx: MachineTx): Wait | void {
  const check = checkAssignment(tx);
  if (check.is === "outdated") return tx.add(events.MachineUnassigned.of(tx.id, { reason: check.reason }));
  const { assigned } = check;
  // `consentFor` takes the first that covers the wipes: the consent on record, the rule's, or an approval, which covers only empty disks.
  const consent = clashHold(tx) ?? consentFor(tx, assigned);
  if (isWait(consent)) return consent;
  // `installPlan` waits while the system's artifact or its signatures are missing.
  const plan = installPlan(tx, assigned);
  if (isWait(plan)) return plan;
  if (consent !== tx.row.consent) tx.add(events.WipeConsented.of(tx.id, consent));
  return tx.add(events.MachinePlanned.of(tx.id, { plan, assignment: assigned.assignment }));
}

/** No installer has begun the plan. So a plan that is late or outdated is withdrawn, and the machine is `commissioned` again, not failed. */
function advanceInstallPending(tx: MachineTx): Wait | void {
  const withdrawal = findWithdrawal(tx);
  if (withdrawal !== null) return tx.add(events.MachinePlanWithdrawn.of(tx.id, withdrawal));
  return followPlan(tx);
}

/** The installer's receipt ends this phase (attempts.ts). */
function advanceInstalling(tx: MachineTx): Wait | void {
  if (isOverdue(tx)) return fail(tx, "installer-silent", `no receipt came in time; the last step was ${tx.row.attempt?.step}`);
  return followPlan(tx);
}

/** The machine becomes active when its agent is heard, and has reported the planned system. A report of any other system fails it. */
function advanceInstalled(tx: MachineTx): Wait | void {
  const { report, system, request, boot } = tx.row;
  if (report !== null) {
    const runsPlannedSystem = report.plan === system?.plan && report.system === system.digest;
    if (!runsPlannedSystem) {
      const evidence = `its agent runs ${JSON.stringify(report.system)} of plan ${JSON.stringify(report.plan)}`;
      return fail(tx, "system-mismatch", evidence);
    }
    if (isHeard(tx)) return tx.add(events.MachineActivated.of(tx.id, {}));
  }
  // A rescue is the only request that this phase takes. The deadline still applies to it until an installer runs.
  const wantsRescue = request !== null;
  if (wantsRescue && boot !== null) return enterRescue(tx);
  const oldAgent = describeOldAgent(tx);
  if (isOverdue(tx))
    return fail(tx, "agent-timeout", oldAgent ?? `its agent did not report within ${formatMinutes(machineTimes.firstBootMs)}`);
  if (wantsRescue) return waitForImage(tx);
  if (oldAgent !== null) return waitForOperator(oldAgent, "aether cluster upgrade");
  return { for: "it to boot from its disk, and its agent to report", next: command(tx, "rescue") };
}

/** The agent comes with the system, or beside a cloud image from the installer. An old one takes no orders, so it never reports its machine. */
function describeOldAgent(tx: MachineTx): string | null {
  const agent = agentOf(tx);
  if (agent === undefined || !isOutdated(agent)) return null;
  return `it was installed with the agent of release ${agent.report?.state.version}, which is too old for this cluster`;
}

/** An active machine follows the drain of its node. No fault changes its phase: only an operator fails or reinstalls it. */
function advanceActive(tx: MachineTx): Wait | void {
  if (isNodeDrained(tx)) return tx.add(events.MachineDrainStarted.of(tx.id, {}));
  const agent = agentOf(tx);
  if (agent === undefined || agent.revoked)
    return waitForOperator(`node ${nodeOf(tx)} has left or was revoked`, command(tx, "reinstall"));
  if (tx.row.boot !== null && !isHeard(tx))
    return { for: "it to boot from its disk: it has booted the image", next: command(tx, "reinstall") };
  if (tx.row.hardwareChanged) return waitForOperator("its hardware has changed", command(tx, "approve"));
}

/** The node drains, either for maintenance, which wipes nothing, or for an operator's request. */
function advanceDraining(tx: MachineTx): Wait | void {
  const { request } = tx.row;
  // Somebody has undrained the node. `MachineActivated` takes back the request and its consent.
  if (isOnDuty(tx)) return tx.add(events.MachineActivated.of(tx.id, {}));
  if (request === null) {
    if (isNodeDrained(tx)) return { for: "the end of its maintenance", next: `aether node undrain ${nodeOf(tx)}` };
    // The node is neither on duty nor drained, as when it has left. The rule of `active` reports that.
    return returnToService(tx, "");
  }
  if (request.purpose === "rescue") return enterRescue(tx);
  // `workLeft` waits for the end of the drain, and `dataLeft` while the node has the only copy of a volume.
  const blocker = request.force ? null : (workLeft(tx, requestedVerb(tx)) ?? dataLeft(tx, requestedVerb(tx)));
  if (blocker !== null) return blocker;
  if (request.purpose !== "retire-unwiped") return tx.add(events.MachineReprovisioningStarted.of(tx.id, {}));
  // A retirement that keeps the disks needs no installer.
  dismissAgent(tx, `machine ${tx.id} was retired`);
  return tx.add(events.MachineRetired.of(tx.id, { reason: request.reason, plan: null }));
}

/** Reboots the machine into the installer, and then plans its wipe or reinstallation. Until there is a plan, an undrain calls this off. */
function advanceReprovisioning(tx: MachineTx): Wait | void {
  if (isOverdue(tx)) return fail(tx, "installer-silent", "no installer made progress in time");
  if (tx.row.plan !== null) return followPlan(tx);
  if (isOnDuty(tx)) return returnToService(tx, `node ${nodeOf(tx)} was undrained`);
  if (needsRebootOrder(tx)) return orderReboot(tx);
  const wait = clashHold(tx) ?? waitForInstallerAlone(tx) ?? waitForFacts(tx);
  if (wait !== null) return wait;
  return planRequest(tx);
}

/** A rescue has no deadline: the phase lasts until an operator ends it, also after its shell has closed. */
function advanceRescue(tx: MachineTx): Wait | void {
  if (!tx.row.rescueEnded) return { for: "the end of the rescue", next: `aether machine rescue ${tx.id} --end` };
  if (!tx.row.serves) return fail(tx, "operator", "the rescue has ended, and it has no system that has served");
  if (isHeard(tx)) return returnToService(tx, "");
  return { for: "it to boot from its disk, and its agent to report", next: command(tx, "reinstall") };
}

/** A failed machine waits for an operator. Only a machine that failed in `discovered` starts again by itself, when it boots the image again. */
function advanceFailed(tx: MachineTx): Wait | void {
  const { failure, request, boot, since: failedAt } = tx.row;
  // The failure has voided any earlier request, and a rescue is the only one that this phase takes.
  if (request !== null) return enterRescue(tx);
  const hasBootedAgain = boot !== null && boot.at > failedAt;
  if (failure?.from === "discovered" && hasBootedAgain) return tx.add(events.MachineRediscovered.of(tx.id, {}));
  return waitForOperator(`${failure?.evidence}`, command(tx, verbAfterFailure(tx)));
}

/** The command that the hint of a failed machine names. */
function verbAfterFailure(tx: MachineTx): Verb {
  const { serves, assignment, failure } = tx.row;
  if (serves && isHeard(tx)) return "approve";
  if (assignment === null) return "inspect";
  // A wipe that has failed is tried again from a rescue.
  if (failure?.from === "reprovisioning" && !serves) return "rescue";
  return "install";
}

/**
 * Enters the rescue as soon as an installer runs and the agent is silent. Until then it waits for the drain, unless the request has `force`,
 * and then orders the reboot. A rescue keeps the disks, so it does not wait for volumes.
 */
function enterRescue(tx: MachineTx): Wait | void {
  const installerWait = waitForInstallerAlone(tx);
  if (installerWait === null) return tx.add(events.MachineRescueEntered.of(tx.id, {}));
  const drainWait = tx.row.request?.force === true ? null : workLeft(tx, "rescue");
  if (drainWait !== null) return drainWait;
  if (!needsRebootOrder(tx)) return installerWait;
  // For a reachable member, `disruptMember` takes the disruption budget, or waits while that is taken or the quorum needs the member.
  const quorumWait = disruptMember(tx);
  if (quorumWait !== null) return quorumWait;
  return orderReboot(tx);
}

/**
 * The point of no return of a request: the old agent is dismissed in the entry that makes the plan, so before the first write.
 * Invariant: the consent covers every disk that the plan wipes, and without `force` the node has no volume's only copy.
 */
function planRequest(tx: MachineTx): Wait | void {
  const { request } = tx.row;
  const dataWait = request?.force === true ? null : dataLeft(tx, requestedVerb(tx));
  if (dataWait !== null) return dataWait;
  return request?.purpose === "reinstall" ? planReinstall(tx) : planWipe(tx);
}

/** The installer's facts may show other disks than the operator has consented to. The machine then waits for a new consent, even with `force`. */
function planReinstall(tx: MachineTx): Wait | void {
  const assigned = assign(tx);
  if (isWait(assigned)) return assigned;
  if (!covers(tx, tx.row.consent, assigned.disks.wipes)) return consentWait(tx, assigned.disks.wipes, "reinstall");
  const plan = installPlan(tx, assigned);
  if (isWait(plan)) return plan;
  dismissAgent(tx, `machine ${tx.id} is reinstalled`);
  return tx.add(events.MachinePlanned.of(tx.id, { plan, assignment: assigned.assignment }));
}

/** For a release or a retirement, with the same check of the consent. The machine stays in `reprovisioning` until the wipe's receipt. */
function planWipe(tx: MachineTx): Wait | void {
  const wipes = wipesOnLeaving(tx);
  if (isWait(wipes)) return wipes;
  if (!covers(tx, tx.row.consent, wipes)) return consentWait(tx, wipes, requestedVerb(tx));
  dismissAgent(tx, `machine ${tx.id} is wiped`);
  return tx.add(events.WipePlanned.of(tx.id, { plan: wipePlan(tx, wipes) }));
}

/** Whether the machine would get the same assignment today. Changed hardware outdates it, unless the machine's class accepts such changes. */
function checkAssignment(tx: MachineTx): AssignmentCheck {
  const { row, world } = tx;
  const acceptsChanges = world.get(nodeClasses, row.assignment?.class ?? "")?.row.onHardwareChange === "accept";
  const hasOtherHardware = row.assignedFor !== row.inventory?.digest;
  if (hasOtherHardware && !acceptsChanges) return { is: "outdated", reason: "its hardware has changed" };
  const assigned = duplicateHold(tx) ?? assign(tx);
  if (isWait(assigned)) return { is: "outdated", reason: `it has to wait for ${assigned.for}` };
  if (!isSameJson(assigned.assignment, row.assignment)) return { is: "outdated", reason: "it is assigned differently now" };
  return { is: "valid", assigned };
}

/**
 * Why a plan that no installer has begun no longer holds, or null. `next` says what becomes of the consent: `replan` keeps an operator's,
 * `review` drops it, and `ask` drops it and lets no rule consent again, so that an operator has to approve the machine.
 */
function findWithdrawal(tx: MachineTx): Withdrawal | null {
  const { plan, consent } = tx.row;
  if (isOverdue(tx)) return { reason: "no installer began it within a day", next: "ask" };
  const check = checkAssignment(tx);
  if (check.is === "outdated") return { reason: check.reason, next: "review" };
  const { assigned } = check;
  // `covers` is also false after a recovery of the cluster, because a consent names the cluster's id.
  if (hasRuleRevoked(consent, assigned) || !covers(tx, consent, assigned.disks.wipes))
    return { reason: "the consent no longer covers it", next: "review" };
  // A plan that is made with the same nonce has the same digest, unless something has changed.
  const freshPlan = installPlan(tx, assigned, plan?.nonce);
  const isUnchanged = !isWait(freshPlan) && freshPlan.digest === plan?.digest;
  return isUnchanged ? null : { reason: "its profile or its hardware has changed", next: "replan" };
}

/** A consent that came from an enrollment rule ends when the rule gives none any more, or no longer covers disks with data. */
function hasRuleRevoked(consent: events.Consent | null, { consent: offeredNow }: Assigned): boolean {
  if (consent === null || consent.rule === null) return false;
  return offeredNow === null || (consent.coversData && !offeredNow.coversData);
}

/** For a machine that has a plan to install or to wipe. The installer's own commands carry the plan out (attempts.ts). */
function followPlan(tx: MachineTx): Wait | void {
  const failure = findPlanFailure(tx);
  if (failure !== null) return fail(tx, failure.reason, failure.evidence);
  return clashHold(tx) ?? waitForFacts(tx) ?? waitForAttempt(tx);
}

/** Why the plan cannot go on, or null. A plan gets five attempts, and fails at the fifth try to begin with a wrong token (limits.ts). */
function findPlanFailure(tx: MachineTx): Failure | null {
  const { plan, grant, attempt, inventory, badAttempts, clash, consent } = tx.row;
  if (plan?.cluster !== tx.cluster)
    return { reason: "cluster-recovered", evidence: "the cluster was recovered, and may have lost the end of this plan" };
  if (badAttempts >= badAttemptsMax)
    return { reason: "bad-attempts", evidence: `${badAttempts} attempts had a wrong or used install token` };
  const hasPlannedHardware = plan.inventory === inventory?.digest;
  if (!hasPlannedHardware) return { reason: "hardware-changed", evidence: "its hardware is not that of the plan any more" };
  if (attempt === null) return null;
  // A further attempt assumes that the last one wrote whatever is on the disks. With two hosts of one identity that may be false.
  if (clash !== null && consent?.coversData !== true) {
    const evidence = "two hosts have its identity, and the one that stays may hold data that no consent covers";
    return { reason: "duplicate", evidence };
  }
  // An attempt has its install token for as long as it runs.
  const hasAttemptEnded = grant === null;
  if (hasAttemptEnded && attempt.number >= attemptsMax) {
    const lastError = attempt.error ?? "the machine restarted";
    return {
      reason: "attempts-exhausted",
      evidence: `${attempt.number} attempts failed, the last at ${attempt.step}: ${lastError}`,
    };
  }
  return null;
}

/** What the running or the next attempt waits for. Each install token takes one of the slots, which limit how many machines install at once. */
function waitForAttempt(tx: MachineTx): Wait {
  const { boot, grant, attempt } = tx.row;
  const history = command(tx, "history");
  if (grant?.used === true)
    return { for: `the installer, at step ${attempt?.step} of attempt ${attempt?.number}`, next: history };
  if (boot === null) return waitForImage(tx);
  if (grant === null && tx.world.countBy(machines, "slot", "taken") >= slotsMax(tx.world))
    return { for: `one of the ${slotsMax(tx.world)} slots for installations`, next: `aether setting set ${slotsSetting} NUMBER` };
  if (attempt === null) return { for: "the installer to begin; if it does not run, boot the image", next: history };
  const lastFailure = attempt.error === null ? "" : `, after ${attempt.step} failed: ${attempt.error}`;
  return { for: `attempt ${attempt.number + 1}${lastFailure}; if the installer does not run, boot the image`, next: history };
}

/**
 * Waits until an installer runs and the node's agent is silent. One host cannot run both, so while the agent is heard, an installer with
 * this identity must be another host.
 */
function waitForInstallerAlone(tx: MachineTx): Wait | null {
  if (tx.row.boot === null) return waitForImage(tx);
  if (!isHeard(tx)) return null;
  return {
    for: `node ${nodeOf(tx)} to fall silent: an installer has its identity, but its agent is still heard`,
    next: command(tx, "history"),
  };
}

function waitForImage(tx: MachineTx): Wait {
  const rebootFault = tx.row.reboot === null ? null : (tx.row.report?.fault ?? null);
  const note = rebootFault === null ? "" : ` (its agent cannot do that: ${rebootFault})`;
  return { for: `it to boot the image${note}`, next: `aether node power ${tx.id} boot --boot-source usb` };
}

/** Waits only while an installer runs that has not sent its facts. */
function waitForFacts(tx: MachineTx): Wait | null {
  if (tx.row.boot?.inspected !== false) return null;
  return { for: "the installer's facts; if it does not run, boot the image", next: command(tx, "history") };
}

/** A machine without an agent gets no order: a person has to boot the image. */
const needsRebootOrder = (tx: MachineTx): boolean => tx.row.reboot === null && agentOf(tx) !== undefined;

/** The command that made the request, for hints. */
const requestedVerb = ({ row }: MachineTx): Verb => row.request?.purpose ?? "reinstall";

/** Only `discovered`, `install-pending`, `installing`, `installed`, `reprovisioning` and running hardware tests have a deadline. */
const isOverdue = (tx: MachineTx): boolean => hasPassed(tx, phaseDeadline(tx.row));
const hasPassed = ({ now }: MachineTx, deadline: number | null): boolean => deadline !== null && now >= deadline;
const formatMinutes = (durationMs: number): string => `${durationMs / 60_000} minutes`;
