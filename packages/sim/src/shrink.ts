/** Shrinks a run that broke a rule to a smaller one that still breaks it: first fewer kinds of faults, then less time. */
import type { RunReport } from "./run-report.ts";
import { faultKinds, type RunOptions } from "./plan/plan.ts";
import { givenFlags } from "./plan/run-flags.ts";

/** The phase with faults is not made shorter than this. */
const shortestMs = 250;
/** Runs made at most to make one smaller. */
const runsMax = faultKinds.length + 12;

export interface Shrunk {
  readonly options: RunOptions;
  readonly report: RunReport;
  readonly runs: number;
}

/** `broken` is what `options` gave. A smaller run counts when it breaks the same rule. */
export async function shrink(
  options: RunOptions,
  broken: RunReport,
  simulate: (options: RunOptions) => Promise<RunReport>,
): Promise<Shrunk> {
  let best: Shrunk = { options, report: broken, runs: 0 };
  let runs = 0;
  const keep = async (smaller: RunOptions): Promise<boolean> => {
    if (runs >= runsMax) return false;
    runs += 1;
    const report = await simulate(smaller);
    const same = report.violation?.rule === broken.violation?.rule;
    if (same) best = { options: smaller, report, runs };
    return same;
  };
  for (const kind of faultKinds) await keep({ ...best.options, without: [...(best.options.without ?? []), kind] });
  for (let ms = best.report.plan.forMs / 2; ms >= shortestMs; ms /= 2) {
    if (!(await keep({ ...best.options, forMs: Math.ceil(ms) }))) break;
  }
  return { ...best, runs };
}

/** The one command that repeats this run. */
export function commandFor({ seed, forMs, without = [], defect, ...flags }: RunOptions): string {
  const parts = [`npm run sim -- --seed ${seed}`, ...Object.keys(givenFlags(flags)).map((name) => `--${name}`)];
  if (forMs !== undefined) parts.push(`--for ${forMs}`);
  if (without.length > 0) parts.push(`--without ${without.join()}`);
  if (defect !== undefined) parts.push(`--defect ${defect}`);
  return `${parts.join(" ")} --timeline`;
}
