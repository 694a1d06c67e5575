/** Each strategy as a list of steps. This is where the defaults of `[deployment]` are filled in. */
import { whole, type Rollout, type Step, type Strategy } from "../release/rollout.ts";
import { matchOf, type DeploymentTable } from "./schema.ts";

const minuteMs = 60_000;
const shareOf = (percent: number): number => Math.round(percent * 100);
const stepAt = (split: number, observeMs: number | null, gate = false): Step => ({ size: split, split, observeMs, gate });

const usualCanary = [
  { percent: 5, observe: 5 * minuteMs },
  { percent: 25, observe: 10 * minuteMs },
  { percent: 50, observe: 10 * minuteMs },
];

/** The steps before the last one, which is always 100 %. */
const strategies: Readonly<
  Record<Strategy, { readonly holdMs: number; readonly steps: (table: DeploymentTable) => readonly Step[] }>
> = {
  immediate: { holdMs: 0, steps: () => [] },
  rolling: {
    holdMs: minuteMs,
    steps: ({ batch = 25, observe = 30_000 }) =>
      Array.from({ length: Math.ceil(whole / shareOf(batch)) - 1 }, (_, at) => stepAt((at + 1) * shareOf(batch), observe)),
  },
  canary: {
    holdMs: 5 * minuteMs,
    steps: ({ steps = usualCanary }: DeploymentTable) =>
      steps
        .map(({ percent = 100, observe = 5 * minuteMs, gate }) => stepAt(shareOf(percent), observe, gate))
        .filter(({ split }) => split < whole),
  },
  "blue-green": { holdMs: 10 * minuteMs, steps: () => [{ ...stepAt(0, 0), size: whole }] },
  ab: {
    holdMs: 5 * minuteMs,
    steps: ({ header, cookie, percent }) => {
      if (header === undefined && cookie === undefined)
        return [{ ...stepAt(shareOf(percent ?? 50), null), size: shareOf(percent || 50) }];
      // Nobody knows how many requests will match the header or cookie, so the candidate gets at least a quarter of the instances.
      return [{ ...stepAt(shareOf(percent ?? 0), null), size: Math.max(shareOf(percent ?? 0), whole / 4) }];
    },
  },
};

export function buildRollout(table: DeploymentTable, strategy = table.strategy ?? "immediate"): Rollout {
  const { holdMs, steps } = strategies[strategy];
  const written = strategy === "canary" ? table.steps?.find(({ percent }) => percent === 100) : undefined;
  const startMs = table.healthy_within ?? 5 * minuteMs;
  return {
    strategy,
    steps: [...steps(table), stepAt(whole, 0, written?.gate ?? table.gate)],
    matches: (["header", "cookie"] as const).flatMap((by) => {
      const text = table[by];
      return strategy === "ab" && text !== undefined ? [matchOf(by, text)] : [];
    }),
    holdMs: table.hold ?? written?.observe ?? holdMs,
    shrinks: strategy === "rolling",
    minRequests: table.min_requests ?? (strategy === "canary" ? 50 : 0),
    maxErrorRate: Math.round((table.max_error_rate ?? 0.01) * whole),
    maxLatencyMs: table.max_latency ?? null,
    ...(table.ignore_single_client === true && { ignoresSingleClient: true }),
    evaluateMs: table.evaluate_every ?? 10_000,
    healthyMs: table.healthy_for ?? 10_000,
    startMs,
    deadlineMs: table.progress_deadline ?? Math.max(10 * minuteMs, startMs),
    gateMs: table.gate_timeout ?? null,
  };
}
