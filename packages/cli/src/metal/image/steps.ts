import { stepProgress } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { ReportProgress } from "./parts.ts";

export type Step = <A>(work: (report: ReportProgress) => Promise<A>, result: (value: NoInfer<A>) => string) => Promise<A>;

/** Each call runs the next of the named steps, and shows its progress. */
export function steps(names: readonly string[], shell: Shell): Step {
  const progress = stepProgress(names, { ...shell, now: () => performance.now() });
  let next = 0;
  return async (work, result) => {
    progress.begin(next++);
    const value = await work((doing) => progress.inform(doing)).catch((error: unknown) => {
      progress.failed("see below");
      throw error;
    });
    progress.done(result(value));
    return value;
  };
}
