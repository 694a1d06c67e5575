/** When health is checked, and what the results add up to. */
import type { Task } from "../runtime/runtime.ts";
import type { TaskRecord, WorkPorts } from "./ports.ts";
import { reasonOf } from "./record.ts";

/** Until the first success, the pause between checks is a quarter of the run's age, within these. */
const eagerMs = { min: 25, max: 1_000 };

/** `onVerdict` gets null for healthy, or why it is unhealthy. Returns the canceller. */
export function watchHealth(
  { clock, checkHealth }: WorkPorts,
  task: Task,
  { startAt, readyAt }: TaskRecord,
  onVerdict: (fault: string | null) => void,
): () => void {
  if (task.template.health === undefined) return () => undefined;
  const { intervalMs, timeoutMs, graceMs, failures } = task.template.health;
  let hasPassed = readyAt !== null;
  let inRow = 0;
  // Eager checks must not use up the allowed failures, so one counts in each interval.
  let countsAt = startAt + Math.max(graceMs, intervalMs);

  const check = (): void => {
    const attempt = new AbortController();
    const cancelTimeout = clock.after(timeoutMs, () => settle(`no answer within ${timeoutMs / 1_000} s`));
    cancel = () => {
      cancelTimeout();
      attempt.abort();
    };
    const settle = (fault: string | null): void => {
      if (attempt.signal.aborted) return;
      cancel();
      const now = clock.now();
      if (fault === null) [hasPassed, inRow] = [true, 0];
      else if (hasPassed || now >= countsAt) [inRow, countsAt] = [inRow + 1, now + intervalMs];
      const eager = Math.min(intervalMs, eagerMs.max, Math.max(eagerMs.min, Math.floor((now - startAt) / 4)));
      cancel = clock.after(hasPassed ? intervalMs : eager, check);
      if (fault === null || inRow >= failures) onVerdict(fault);
    };
    void checkHealth(task, attempt.signal)
      .then(() => null, reasonOf)
      .then(settle);
  };
  let cancel = clock.after(eagerMs.min, check);
  return () => cancel();
}
