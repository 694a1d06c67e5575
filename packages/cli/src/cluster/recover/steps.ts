/** Shows the steps of a recovery as numbered lines. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { stepProgress } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export type Report = (text: string) => void;
/** `detail` is printed beside the finished step. */
export type StepOutcome<A> = readonly [result: A, detail: string];

export function numberedSteps<Name extends string>(names: readonly Name[], shell: Shell) {
  const progress = stepProgress(names, { ...shell, now: () => performance.now() });
  const report: Report = (text) => progress.inform(text);
  const step = async <A>(name: Name, run: () => Promise<StepOutcome<A>>): Promise<A> => {
    progress.begin(names.indexOf(name));
    try {
      const [result, detail] = await run();
      progress.done(detail);
      return result;
    } catch (error) {
      progress.failed(errorText(error));
      throw error;
    }
  };
  return { step, report };
}
