/** How a release is introduced. A strategy is only a list of steps (docs/internals/delivery.md). */
import * as Schema from "effect/Schema";
import { between, listOf, matching } from "../../kernel/fields.ts";

const weekMs = 7 * 86_400_000;
const Time = between(0, weekMs);

/** Shares are counted in 1/10,000. */
export const whole = 10_000;
export const Share = between(0, whole);
export const stepsMax = 100;

export const Strategy = Schema.Literals(["immediate", "rolling", "canary", "blue-green", "ab"]);
export type Strategy = typeof Strategy.Type;

export const Step = Schema.Struct({
  /** The candidate's instances, as a share of the service's total. */
  size: Share,
  /** The candidate's share of requests. */
  split: Share,
  /** How long the split is observed. Null: until a person ends it. */
  observeMs: Schema.NullOr(Time),
  /** A person must approve this step's split. */
  gate: Schema.Boolean,
});
export type Step = typeof Step.Type;

/** Requests whose header or cookie has this value go to the candidate. */
export const Match = Schema.Struct({
  by: Schema.Literals(["header", "cookie"]),
  name: matching(/^[A-Za-z0-9][\w-]{0,63}$/, "1 to 64 letters, digits, _ and -"),
  value: matching(/^[\w.:@/+=-]{1,128}$/, "1 to 128 letters, digits and _ . : @ / + = -"),
});
export type Match = typeof Match.Type;

export const Rollout = Schema.Struct({
  strategy: Strategy,
  steps: listOf(Step, stepsMax),
  matches: listOf(Match, 2),
  /** The old instances run on for so long after the last step. */
  holdMs: Time,
  /** The stable side gives up instances as it gives up traffic. */
  shrinks: Schema.Boolean,
  /** A step with fewer requests to the candidate does not pass. */
  minRequests: between(0, 1_000_000),
  /** In 1/10,000. */
  maxErrorRate: Share,
  maxLatencyMs: Schema.NullOr(between(1, 3_600_000)),
  /** A verdict that rests on one client suspends nothing. */
  ignoresSingleClient: Schema.optionalKey(Schema.Literal(true)),
  evaluateMs: between(200, 3_600_000),
  /** A new instance must run for so long before it counts as ready. */
  healthyMs: Time,
  /** `startMs` is the time that each instance has to become ready. `deadlineMs` is the longest time without any progress. */
  startMs: between(1_000, weekMs),
  deadlineMs: between(1_000, weekMs),
  /** A gate that nobody opens in this time rolls back. */
  gateMs: Schema.NullOr(between(1_000, weekMs)),
});
export type Rollout = typeof Rollout.Type;

/** Starts all instances, then switches all traffic at once without evaluating it. Used for a first release, a restore and a rollback. */
export const fastRollout = (usual: Rollout): Rollout => ({
  ...usual,
  strategy: "immediate",
  steps: [{ size: whole, split: whole, observeMs: 0, gate: false }],
  matches: [],
  holdMs: 0,
  shrinks: false,
});

/** For an update of instances with volumes. Its one step keeps the gate, which then comes after the first instance. */
export const carefulRollout = (usual: Rollout): Rollout => ({
  ...fastRollout(usual),
  steps: [{ size: whole, split: whole, observeMs: 0, gate: usual.steps.at(-1)?.gate === true }],
});

export function stepsFault(steps: readonly Step[]): string | undefined {
  const last = steps.at(-1);
  if (last?.split !== whole || last.size !== whole) return "the last step must give the candidate all instances and requests";
  if (steps.some((step, at) => step.split <= (steps[at - 1]?.split ?? -1)))
    return "each step must have a larger share than the one before";
  return steps.some(({ size, split }) => size === 0 || size < split) ? "a step has too few instances for its share" : undefined;
}

/** Rounded up, so that no instance gets more than its usual load. */
export const instancesFor = (total: number, share: number): number => Math.ceil((total * share) / whole);

export const percentText = (share: number): string => `${share / 100}%`;
