/**
 * The operation kind "rollout" (docs/internals/maintenance.md).
 *
 * Invariant: a system is confirmed only after the node, and the instances that can run nowhere else, were healthy on it. Until then the
 * node's own timer or watchdog brings the old one back, so every wait between the trial and the confirmation ends before that.
 * protocol.ts says what the node does for each step that has an order.
 */
import { roleRemovals } from "../../bundles/role-removal/state.ts";
import * as Schema from "effect/Schema";
import { isFencedOff } from "../../fencing/fence/state.ts";
import { validateOrder } from "../../fencing/power/decide.ts";
import { PowerRequested } from "../../fencing/power/events.ts";
import { isPending, powers } from "../../fencing/power/state.ts";
import { unsignedSystem } from "../../identity/signature/planning.ts";
import { signerPolicyOf, signerTimes } from "../../identity/signature/state.ts";
import { signCommand } from "../../identity/signature/trust.ts";
import { between, listOf, text } from "../../kernel/fields.ts";
import { Digest } from "../operation/events.ts";
import { missingAmong, readyInstancesOn } from "../operation/instances.ts";
import { beginning, done, failed, finished, waiting, type Kind, type Step, type StepContext } from "../operation/kind.ts";
import { bootOf, dutyOf, findBlocker, isInContact, isMember } from "../operation/node-state.ts";
import { targetsMax } from "../../metal/pace/fields.ts";
import { drainEnded, drainStep, observeReceipt, secondsText, settleStep, undrainStep } from "../operation/steps.ts";
import { nodeReboots } from "../reboot/state.ts";
import { countsFor, daemonConflict, deploymentConflict, entranceConflict } from "./conflicts.ts";
import { Direction, NodeSystemSettled, NodeTrialBegun } from "./events.ts";
import { beginsInPlace, factsOf, isInPlace, needsLateReboot, staysInPlace, vacateStep } from "./in-place.ts";
import { RolloutOrder, System } from "./protocol.ts";
import { digestToSign, isKeptSystem } from "./signed-system.ts";
import { attemptsAt, nodeSystems, pins } from "./state.ts";

const { system: _system, inPlace: _inPlace, ...orderFields } = RolloutOrder.fields;

export const RolloutSpec = Schema.Struct({
  deployment: text(63),
  revision: Digest,
  direction: Direction,
  label: text(256),
  /** A target's `params` is the index of its system here, or null for the first. Pins and rollbacks make for more than one. */
  systems: listOf(System, targetsMax),
  attempts: between(1, 10),
  ...orderFields,
});
export type RolloutSpec = typeof RolloutSpec.Type;

type Params = number | null;
type Context = StepContext<RolloutSpec, Params>;
type RolloutStep = Step<RolloutSpec, Params>;

const minuteMs = 60_000;
/** For a node to answer from its old system, after its trial is over. Servers take minutes to boot. */
const returnMs = 15 * minuteMs;
const drainMs = 60 * minuteMs;

function systemOf({ spec, target }: Pick<Context, "spec" | "target">): System {
  const system = spec.systems[target.params ?? 0];
  if (system === undefined) throw new Error(`the rollout has no system for ${target.node}`);
  return system;
}

function order(context: Pick<Context, "world" | "spec" | "target">): RolloutOrder {
  const { activation, confirmWithinMs, rollback, probes } = context.spec;
  const system = systemOf(context);
  // A person who pins a node to an image has also allowed that image to be older.
  const allowOlder = context.spec.allowOlder || context.world.get(pins, context.target.node)?.row.artifact === system.id;
  return { system, activation, confirmWithinMs, rollback, probes, allowOlder, ...(beginsInPlace(context) && { inPlace: true }) };
}

const rowOf = ({ world, target }: Context) => world.get(nodeSystems, target.node)?.row;
const trialLeftMs = (context: Context): number => Math.max(0, (rowOf(context)?.trialUntil ?? 0) - context.now);
const runsOldSystem = (context: Context): boolean => factsOf(context, context.target.step).runs === "old";
const hasWayBack = (context: Context): boolean => context.spec.rollback && systemOf(context).driver !== "packages";

function attemptsRefusal(context: Context) {
  const count = attemptsAt(rowOf(context), systemOf(context).id);
  return count < context.spec.attempts
    ? null
    : failed(
        `it has used its ${count === 1 ? "attempt" : `${count} attempts`} at this system; deploy another, or raise attempts`,
      );
}

/** Why the node is no longer to get the planned system, or null. The plan may be old: its operation may have waited, or been stopped. */
function exclusion(context: Context): string | null {
  const { world, spec, target } = context;
  if (rowOf(context)?.deployment !== spec.deployment) return `it no longer belongs to ${spec.deployment}`;
  const system = systemOf(context);
  const role = system.driver === "bundle" ? system.bundle?.role : undefined;
  if (role !== undefined && world.get(roleRemovals, target.node)?.row.role === role) return `the role ${role} is removed from it`;
  const pin = world.get(pins, target.node)?.row;
  return pin === undefined || pin.artifact === system.id ? null : "it was pinned";
}

/** A receipt that does not come in time is no verdict of the node, so the text says what is known. */
function observeTrial(context: Context, verdict = observeReceipt(context)) {
  if (verdict.is !== "waiting") return verdict;
  const why = isInContact(context.world, context.target.node) ? verdict.why : "it is not in contact";
  return context.isLate
    ? failed(`not healthy ${secondsText(context.spec.confirmWithinMs)} after its trial began: ${why}`)
    : waiting(why);
}

const check: RolloutStep = {
  name: "check",
  effect: "none",
  deadlineMs: () => 10 * minuteMs,
  order,
  observe(context) {
    const verdict = observeReceipt(context);
    if (verdict.is !== "done") return verdict;
    return factsOf(context, "check").runs === "new" ? finished : (attemptsRefusal(context) ?? done);
  },
};

const stage: RolloutStep = { name: "stage", effect: "none", deadlineMs: () => 120 * minuteMs, order, observe: observeReceipt };
const drain: RolloutStep = { ...drainStep(() => drainMs), applies: (context) => !beginsInPlace(context) };
/** A change in place switches systems without a drain or a reboot. This step then replaces `drain`: only instances that can move leave. */
const vacate = vacateStep<RolloutSpec, Params>(drainMs);
const dutyFault = (context: Context) => (staysInPlace(context) ? null : drainEnded(context));
const isOnDutyInPlace = (context: Context): boolean =>
  staysInPlace(context) && dutyOf(context.world, context.target.node) === "on-duty";

const trial: RolloutStep = {
  name: "trial",
  effect: "down",
  deadlineMs: ({ spec }) => spec.confirmWithinMs,
  begin(context) {
    const { world, target, spec, now } = context;
    return {
      ...beginning([NodeTrialBegun.of(target.node, { system: systemOf(context).id, until: now + spec.confirmWithinMs })]),
      ...(isOnDutyInPlace(context) && { instances: readyInstancesOn(world, target.node, "all") }),
    };
  },
  order,
  observe: observeTrial,
};

const drainForReboot: RolloutStep = {
  ...drain,
  name: "drain-for-reboot",
  effect: "down",
  applies: needsLateReboot,
  deadlineMs: trialLeftMs,
  // The drain's own text for a timeout would name its hour.
  observe: (context) => drain.observe({ ...context, isLate: false }),
};

const reboot: RolloutStep = {
  name: "reboot",
  effect: "down",
  applies: needsLateReboot,
  deadlineMs: trialLeftMs,
  // The runner asks the guards only before the first `down` step, and that was the installation.
  begin({ world, target }) {
    const blocker = findBlocker(world, target.node);
    return blocker === null ? beginning() : waiting(blocker);
  },
  order,
  observe: observeTrial,
};

const hasPassedGate = (context: Context): boolean =>
  factsOf(context, context.target.step).isHealthy === true &&
  dutyFault(context) === null &&
  isInContact(context.world, context.target.node);

const gate: RolloutStep = {
  name: "gate",
  effect: "down",
  applies: (context) => !hasPassedGate(context),
  deadlineMs: trialLeftMs,
  order,
  observe(context) {
    const verdict = dutyFault(context) ?? observeReceipt(context);
    // A member is heard again later than its agent, and `settle` would take that for a failure.
    const isEarly = verdict.is === "done" && !isInContact(context.world, context.target.node);
    return observeTrial(context, isEarly ? waiting("it is not in contact") : verdict);
  },
};

/** An agent's gate does not see whether the member on its host has started. */
const settle: RolloutStep = { ...settleStep(() => 0, dutyFault), applies: ({ world, target }) => isMember(world, target.node) };

const undrain = undrainStep<RolloutSpec, Params>(() => returnMs);

/** Ends the drain and waits for the node's instances. Its deadline leaves time to confirm, or to drain again before the node goes back. */
const instances: RolloutStep = {
  ...undrain,
  name: "instances",
  effect: "down",
  applies: (context) => (isOnDutyInPlace(context) ? context.target.instances.length > 0 : undrain.applies?.(context) === true),
  deadlineMs: (context) => Math.max(0, trialLeftMs(context) - Math.min(30_000, context.spec.confirmWithinMs / 10)),
  observe(context) {
    const verdict = undrain.observe({ ...context, isLate: false });
    return verdict.is === "waiting" && context.isLate
      ? failed(`its instances failed on the new system; ${verdict.why}`)
      : verdict;
  },
};

/** Only the node knows whether the order came in time, so its answer is awaited beyond the trial's end. */
const confirm: RolloutStep = {
  name: "confirm",
  effect: "down",
  deadlineMs: (context) => trialLeftMs(context) + returnMs,
  order,
  observe: observeReceipt,
};

/**
 * The watchdog of a node that has rebooted began a boot later than the trial. So a reset at the trial's end does only what that would do,
 * also to the instances that `instances` has started there, and does not cut the old system's boot. Two nodes get time to come back
 * instead: one that was switched, since its timer goes back while its instances run on, and one whose trial has ended while no leader
 * looked, since it may be booting by now.
 */
function resetDelayMs(context: Context): number {
  const isOverdue = context.now > (rowOf(context)?.trialUntil ?? 0) + 10_000;
  return isInPlace(context.spec) || isOverdue ? Math.min(context.spec.confirmWithinMs, 10 * minuteMs) : 0;
}

/** Waits for a silent node to go back by itself. It is skipped once `confirm` was ordered: the node may be healthy, and only cut off. */
const awaitReturn: RolloutStep = {
  name: "await-return",
  effect: "down",
  applies: (context) =>
    hasWayBack(context) && context.target.step !== confirm.name && !isInContact(context.world, context.target.node),
  deadlineMs: (context) => trialLeftMs(context) + resetDelayMs(context),
  observe: ({ world, target, isLate }) => (isLate || isInContact(world, target.node) ? done : waiting("it is not in contact")),
};

/** A kernel that hangs before its watchdog runs ends only by a reset. The firmware then starts the old system. */
const reset: RolloutStep = {
  name: "reset",
  effect: "down",
  applies({ world, target: { node, step, begunAt } }) {
    const power = world.get(powers, node)?.row;
    const hasWaited = step === awaitReturn.name || step === awaitReset.name;
    if (!hasWaited || isInContact(world, node) || (power !== undefined && isPending(power))) return false;
    // Some switches reset by off and on, and whoever has switched it off wants it off.
    const isOff =
      isFencedOff(world, node) || (power?.action === "off" && power.since >= (begunAt[drain.name] ?? begunAt[vacate.name] ?? 0));
    return !isOff && validateOrder(world, node, "reset") === null;
  },
  deadlineMs: () => minuteMs,
  begin: ({ target: { node, incarnation } }) => beginning([PowerRequested.of(node, { action: "reset", incarnation })]),
  observe: () => done,
};

/**
 * A reset during the shutdown or the firmware's self-test comes before the trial's boot entry is used up. The trial then follows it, and may
 * hang. So a node that has not spoken in its trial, nor after the slowest boot, is reset a second time.
 */
const awaitReset: RolloutStep = {
  ...awaitReturn,
  name: "await-reset",
  applies: (context) =>
    context.target.step === reset.name && !isInPlace(context.spec) && factsOf(context, trial.name).runs !== "trial",
  deadlineMs: () => returnMs,
};
const resetAgain: RolloutStep = {
  ...reset,
  name: "reset-again",
  applies: (context) => context.target.step === awaitReset.name && reset.applies?.(context) === true,
};

/** Drains the node again if `instances` has put it back on duty. It never fails: the node goes back when its trial is over, drained or not. */
const drainAgain: RolloutStep = {
  ...drain,
  name: "drain-again",
  effect: "down",
  applies: (context) =>
    !isInPlace(context.spec) &&
    hasWayBack(context) &&
    !runsOldSystem(context) &&
    trialLeftMs(context) > 0 &&
    drainEvents(context).length > 0,
  deadlineMs: trialLeftMs,
  observe: (context) => (drain.observe(context).is === "waiting" ? waiting("it is not drained yet") : done),
};

/** The events that would drain the node now. There are none if it is off duty already, or if its drain has to wait. */
function drainEvents(context: Context) {
  const begun = dutyOf(context.world, context.target.node) === "on-duty" ? drain.begin?.(context) : undefined;
  return begun?.is === "beginning" ? begun.events : [];
}

/** Empty unless the node's silence called for a reset that did not happen. */
function whyNotReset({ world, target: { node, begunAt } }: Context): string {
  if (begunAt[awaitReturn.name] === undefined) return "";
  const power = world.get(powers, node)?.row;
  if (begunAt[reset.name] !== undefined) return power?.state === "failed" ? `, and its reset has failed: ${power.evidence}` : "";
  const refusal = validateOrder(world, node, "reset");
  return refusal === null ? "" : `, and ${refusal.message}`;
}

const revert: RolloutStep = {
  name: "revert",
  effect: "down",
  applies: (context) => hasWayBack(context) || (runsOldSystem(context) && systemOf(context).driver !== "packages"),
  deadlineMs: (context) => trialLeftMs(context) + returnMs,
  order,
  observe: (context) =>
    context.target.report === null && !isInContact(context.world, context.target.node)
      ? waiting(`it has not come back on its old system${whyNotReset(context)}`)
      : observeReceipt(context),
};

/** A role bundle carries its own signatures. The depot has checked them, and each node does so again. */
const needsEndorsement = (system: System): boolean => system.driver !== "bundle" && !isKeptSystem(system);

export const rolloutKind: Kind<RolloutSpec, Params> = {
  name: "rollout",
  spec: RolloutSpec,
  title: ({ deployment, direction, label }) => `${deployment} ${direction === "back" ? "back from" : "to"} ${label}`,
  steps: [check, stage, drain, vacate, trial, drainForReboot, reboot, gate, settle, instances, confirm],
  wayBack: [awaitReturn, reset, awaitReset, resetAgain, drainAgain, revert],
  attemptsMax: 10,
  keptMs: 30 * 86_400_000,
  blocker(world, { systems }, now) {
    if (signerPolicyOf(world) === null) return null;
    for (const digest of systems.filter(needsEndorsement).map(digestToSign)) {
      const why = unsignedSystem(world, digest, now);
      if (why !== null) return { why, command: signCommand({ namespace: "aether-system", digest }) };
    }
    return null;
  },
  blockerTimes: signerTimes,
  unsignedCode: ({ probes }) => (probes.some((probe) => "command" in probe) ? "the commands of its probes" : null),
  exclusion,
  staysUp: isInPlace,
  smallClusterHint: (member) => `use activation = "switch" with nixos or packages, or leave it out: aether node pin ${member}`,
  conflicts: (world, spec) => [
    entranceConflict(world),
    deploymentConflict(world, spec.deployment),
    ...(isInPlace(spec) ? [] : [daemonConflict(world)]),
  ],
  alsoCounts: (world, { deployment }, node) => countsFor(world, deployment, node),
  faultAfterSoak({ world, target }) {
    // A kernel that panics after some minutes is in contact again when the soak ends.
    const rebootOrders = [world.get(nodeReboots, target.node), world.get(powers, target.node)];
    const hasRebooted = target.hasChanged && bootOf(world, target.node) !== target.boot;
    const isUnordered = rebootOrders.every((one) => (one?.index ?? 0) < target.index);
    if (hasRebooted && isUnordered) return "it has rebooted by itself";
    const missing = dutyOf(world, target.node) === "on-duty" ? missingAmong(world, target.instances) : [];
    return missing.length === 0 ? null : `not ready any more: ${missing.join(", ")}`;
  },
  onOutcome(context, outcome) {
    const { world, target } = context;
    const { node, operation } = target;
    const row = rowOf(context);
    // One that was left out while it was silent or pinned gets the system later.
    const isStillOwed = outcome === "skipped" && (!isInContact(world, node) || exclusion(context) !== null);
    if (row?.incarnation !== target.incarnation || isStillOwed) return [];
    return [
      NodeSystemSettled.of(node, { system: systemOf(context).id, operation, outcome }),
      // The node is drained again, because once its trial has ended it would accept any workload.
      ...(outcome === "needs-operator" && row.trialUntil !== null ? drainEvents(context) : []),
    ];
  },
};
