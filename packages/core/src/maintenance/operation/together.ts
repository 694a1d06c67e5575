/**
 * The targets of a kind that go `together`, such as the two ends of a link.
 *
 * Invariant: they begin in one entry. None begins a step before all have done the one before. When one fails before the commit point, so
 * do the others.
 */
import { done, failed, waiting, type Kind, type Step, type StepContext, type Verdict } from "./kind.ts";
import { hasFailed, targets, type TargetRow } from "./state.ts";

export const placeOf = ({ steps }: Kind, step: string | null): number => steps.findIndex(({ name }) => name === step);

export const isPastCommit = (kind: Kind, { step }: TargetRow): boolean =>
  kind.commitPoint !== undefined && placeOf(kind, step) > placeOf(kind, kind.commitPoint);

export const companionsOf = ({ world, target }: Pick<StepContext, "world" | "target">): readonly TargetRow[] =>
  world.by(targets, "operation", target.operation).flatMap(({ row }) => (row.node === target.node ? [] : row));

/** Why the target cannot go on without another one, or null. */
export function lostCompanion(context: StepContext): string | null {
  const lost = companionsOf(context).find((other) => hasFailed(other) || other.state === "skipped");
  return lost === undefined
    ? null
    : `it goes only together with ${lost.node}, which ${hasFailed(lost) ? "has failed" : "is gone"}`;
}

/** The verdict on the step of an active target that has not failed. */
export function observeTogether(kind: Kind, step: Step, context: StepContext): Verdict {
  const others = companionsOf(context);
  const at = placeOf(kind, step.name);
  const lost = isPastCommit(kind, context.target) ? null : lostCompanion(context);
  if (lost !== null) return failed(lost);
  if (at === kind.steps.length - 1) return step.observe(context);
  // One that is ahead has seen this step done, and has acted on that. A later receipt cannot take it back.
  if (others.some((other) => placeOf(kind, other.step) > at)) return done;
  const verdict = step.observe(context);
  if (verdict.is !== "done") return verdict;
  const behind = others.find((target) => target.step !== step.name || step.observe({ ...context, target }).is !== "done");
  return behind === undefined ? verdict : waiting(`it waits for ${behind.node}`);
}
