/**
 * Takes one target through its kind's steps.
 *
 * Invariant: a member goes down only in the entry that takes the disruption budget, and only if the quorum can spare it. The way back
 * does not ask the quorum, and a kind that `staysUp` may take a member of one or two. A target that was changed ends as done, rolled
 * back, or in need of an operator, and in the last case its drain is not ended.
 */
import { describeDisruption, disruptionOf, takeBudget } from "../../cluster/disruption/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { truncated } from "../../kernel/fields.ts";
import type { World } from "../../kernel/world.ts";
import * as events from "./events.ts";
import {
  beginning,
  done,
  failed,
  waiting,
  type Done,
  type Failed,
  type Kind,
  type Step,
  type StepContext,
  type Waiting,
} from "./kind.ts";
import { bootOf, departureOf, endDrain, findBlocker, isLost, isMember, silenceOf } from "./node-state.ts";
import type { Operation } from "./operation.ts";
import { targetId, type TargetRow } from "./state.ts";
import { isPastCommit, lostCompanion, observeTogether } from "./together.ts";

/** One evaluation of an operation, on one state and at one time. */
export interface Pass {
  readonly world: World;
  readonly operation: Operation;
  readonly now: number;
  /** The nodes whose rows have changed or are due since the last pass. Without it, any may have. */
  readonly nodes?: readonly string[] | undefined;
}

/** The events of one target, which go into one entry. `failure`: they record that the target has failed. */
export interface Move {
  readonly is: "move" | "failure";
  readonly events: readonly DomainEvent[];
}

const move = (...made: readonly DomainEvent[]): Move => ({ is: "move", events: made });
const idOf = ({ operation, node }: TargetRow): string => targetId(operation, node);
export const cutWhy = (why: string): string => String(truncated(events.Why, why));

export const contextOf = ({ world, operation, now }: Pass, target: TargetRow): StepContext => ({
  world,
  now,
  spec: operation.row.spec,
  target,
  isLate: now >= (target.until ?? Infinity),
});

/** How many of its first steps prepare a target. */
function countPreparingSteps({ steps }: Kind): number {
  const first = steps.findIndex(({ effect }) => effect !== "none");
  return first < 0 ? steps.length : first;
}

/** Begins the first step of a target that is pending or queued. */
export function beginTarget(pass: Pass, target: TargetRow): Move | Waiting {
  const { kind } = pass.operation;
  const departure = departureOf(pass.world, kind, target) ?? exclusionOf(pass, target);
  if (departure !== null) return endTarget(pass, target, "skipped", departure);
  const lost = kind.together === true ? lostCompanion(contextOf(pass, target)) : null;
  if (lost !== null) return failTarget(pass, target, lost);
  const begun = beginNext(pass, target, kind.steps.slice(target.state === "pending" ? 0 : countPreparingSteps(kind)));
  return begun.is === "failed" ? failTarget(pass, target, begun.why) : begun;
}

/** The next move of a target that is preparing or active, or what it waits for. */
export function continueTarget(pass: Pass, target: TargetRow): Move | Waiting {
  const { kind } = pass.operation;
  const context = contextOf(pass, target);
  const departure = departureOf(pass.world, kind, target);
  if (departure !== null && target.state === "preparing") return endTarget(pass, target, "skipped", departure);
  if (departure !== null) return failTarget(pass, target, departure, false);
  if (!target.hasChanged && exclusionOf(pass, target) !== null) return interruptTarget(pass, target);
  // A lost node would occupy one of the `prepareAtOnce` places until its deadline, and then fail the operation. So its target goes back to
  // pending, and is waited for like any silent node.
  if (target.state === "preparing" && !context.isLate && isLost(pass.world, kind, target.node))
    return interruptTarget(pass, target);
  // A target with a `why` has failed, and is on its way back.
  const path = target.why === "" ? kind.steps : (kind.wayBack ?? []);
  const at = path.findIndex(({ name }) => name === target.step);
  if (target.state === "preparing" && path[at]?.yields?.(context) === true) return interruptTarget(pass, target);
  // One that has just turned back still names the step in which it failed.
  if (at < 0 && target.why !== "" && !path.some((step) => applies(step, context)))
    return endTarget(pass, target, "needs-operator", target.why);
  // Without a current step, a target that has just turned back counts as `done`, so that the first step of its way back begins.
  const isTogether = kind.together === true && target.state === "active" && target.why === "";
  const observe = (step: Step) => (isTogether ? observeTogether(kind, step, context) : step.observe(context));
  const verdict =
    (path[at] && observe(path[at])) ?? (target.why === "" ? failed(`this release has no step ${target.step}`) : done);
  const leaveStep = ({ isLast, repeats }: Done) =>
    isLast ? finish(pass, target) : beginNext(pass, target, repeats ? path : path.slice(at + 1));
  const next = verdict.is === "done" ? leaveStep(verdict) : verdict;
  if (next.is === "failed") return failTarget(pass, target, next.why);
  return next.is === "waiting" && context.isLate ? failTarget(pass, target, `${target.step} has timed out: ${next.why}`) : next;
}

const exclusionOf = (pass: Pass, target: TargetRow): string | null =>
  pass.operation.kind.exclusion?.(contextOf(pass, target)) ?? null;

/** For a target that is under way and has changed nothing. */
export const interruptTarget = ({ world }: Pass, target: TargetRow): Move =>
  move(events.TargetInterrupted.of(idOf(target), {}), ...(target.undrains ? endDrain(world, target) : []));

/**
 * Also ends the operation's drain if the node is fit for work: it is done, is rolled back, or failed unchanged after this attempt drained
 * it.
 */
export function endTarget(pass: Pass, target: TargetRow, outcome: events.Outcome, why: string): Move {
  const isWell = outcome === "done" || outcome === "rolled-back" || (outcome === "failed" && target.undrains);
  return {
    is: outcome === "failed" || outcome === "needs-operator" ? "failure" : "move",
    events: [
      events.TargetEnded.of(idOf(target), { outcome, why: cutWhy(why) }),
      ...(isWell ? endDrain(pass.world, target) : []),
      ...(pass.operation.kind.onOutcome?.(contextOf(pass, target), outcome, cutWhy(why)) ?? []),
    ],
  };
}

const finish = (pass: Pass, target: TargetRow): Move =>
  endTarget(pass, target, target.why === "" ? "done" : "rolled-back", target.why);

/** An unchanged target ends as failed. A changed one turns back if it can, and otherwise needs an operator. */
function failTarget(pass: Pass, target: TargetRow, given: string, mayGoBack = true): Move {
  const { kind } = pass.operation;
  const { wayBack = [] } = pass.operation.kind;
  const context = contextOf(pass, target);
  // An empty `why` would mean that it has not failed.
  const why = given || "no reason was given";
  if (!target.hasChanged) return endTarget(pass, target, "failed", why);
  if (target.why !== "")
    return endTarget(pass, target, "needs-operator", `${target.why.slice(0, 250)}; and on its way back: ${why}`);
  const first = mayGoBack && !isPastCommit(kind, target) ? wayBack.find((step) => applies(step, context)) : undefined;
  if (first === undefined) return endTarget(pass, target, "needs-operator", why);
  const until = pass.now + first.deadlineMs(context);
  return { is: "failure", events: [events.TargetTurnedBack.of(idOf(target), { why: cutWhy(why), until })] };
}

const applies = (step: Step, context: StepContext): boolean => step.applies?.(context) !== false;

/** For a kind's own rule that ends a target's step, and must begin this one in the same entry. The step has no `begin`, and is not `down`. */
export function beginStep<S>(pass: Pass, target: TargetRow, step: Step<S>): readonly DomainEvent[] {
  const state = step.effect === "none" ? target.state : "active";
  const begun = beginNext(pass, { ...target, state }, [step]);
  return begun.is === "move" ? begun.events : [];
}

/** Begins the first of these steps that applies. */
function beginNext(pass: Pass, target: TargetRow, remaining: readonly Step[]): Move | Waiting | Failed {
  const { world, now, operation } = pass;
  const context = contextOf(pass, target);
  const step = remaining.find((each) => applies(each, context));
  if (step === undefined) return finish(pass, target);
  const isPreparing = target.state === "pending" || target.state === "preparing";
  if (isPreparing && operation.kind.steps.indexOf(step) >= countPreparingSteps(operation.kind))
    return move(events.TargetPrepared.of(idOf(target), {}));
  const begun = step.begin?.(context) ?? beginning();
  if (begun.is !== "beginning") return begun;
  const silence = target.state === "active" ? null : silenceOf(world, target.node, operation.kind.executor);
  if (silence !== null) return waiting(silence);
  const budget = step.effect === "down" ? takeDown(pass, target, remaining.slice(remaining.indexOf(step))) : [];
  if ("is" in budget) return budget;
  const { is: _is, events: more, ...noted } = begun;
  const stepBegun = events.TargetStepBegun.of(idOf(target), {
    step: step.name,
    state: isPreparing ? "preparing" : "active",
    until: now + step.deadlineMs(context),
    boot: bootOf(world, target.node),
    isDown: step.effect === "down",
    hasChanged: target.hasChanged || step.effect === "change" || step.effect === "down",
    hasOrder: step.order !== undefined,
    ...noted,
  });
  return move(stepBegun, ...more, ...budget);
}

/** The guards before a node goes down, and for a member the event that takes the budget for all of these steps in which it is down. */
function takeDown(pass: Pass, target: TargetRow, steps: readonly Step[]): readonly DomainEvent[] | Waiting | Failed {
  const { world, now, operation } = pass;
  const { node } = target;
  const disruption = isMember(world, node) ? disruptionOf(world) : undefined;
  // The guards are asked only before the first of several `down` steps in a row.
  if (!target.isDown) {
    if (disruption !== undefined && !(target.hasChanged && disruption.node === node))
      return waiting(describeDisruption(disruption));
    // The way back is for an unhealthy node, so it skips these checks. Only the disruption budget can delay it.
    const { kind, row } = operation;
    const blocker = target.why === "" ? findBlocker(world, node, kind.executor, kind.staysUp?.(row.spec)) : null;
    if (blocker !== null) return target.state === "active" ? failed(blocker) : waiting(blocker);
  }
  if (!isMember(world, node)) return [];
  const up = steps.findIndex(({ effect }) => effect !== "down");
  const spans = steps.slice(0, up < 0 ? undefined : up).map((step) => step.deadlineMs(contextOf(pass, target)));
  // The budget is not taken from another node, and this node takes it again only if it would run out during the next step.
  if (disruption !== undefined && (disruption.node !== node || disruption.until >= now + (spans[0] ?? 0))) return [];
  const until = spans.reduce((sum, ms) => sum + ms, now);
  return takeBudget(world, { purpose: "operation", node, by: operation.row.requested.by, until });
}
