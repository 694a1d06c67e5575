/** What follows the end of a run. */
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import type { Phase } from "@aether/core/internal/workloads/placement/transitions";
import type { TaskRecord } from "./ports.ts";

/** After so long of being ready, earlier restarts no longer count as "in a row". */
export const steadyMs = 60_000;
/** What doubles in place of a delay of 0. */
const zeroDelayMs = 50;
export const unknownExit: Exit = { code: null, signal: null, oom: false };

export function afterExit(record: TaskRecord, { type, template }: Assignment, exit: Exit, now: number): TaskRecord {
  const { cause, report, readyAt } = record;
  const { when, attempts, delayMs, delayMaxMs } = template.restart;
  const reason = cause?.message ?? exitText(exit);
  const health = report.health === "healthy" ? "unknown" : report.health;
  const next = (phase: Phase, message = reason, restarts = report.restarts): TaskRecord => ({
    ...record,
    stage: "idle",
    cause: null,
    startAt: now,
    readyAt: null,
    report: { ...report, phase, exit, health, message, restarts },
  });
  if (cause?.why === "ordered") return next("stopped");
  if (cause?.why === "evicted") return next("failed");
  if (cause?.why === "rerun" || (cause?.why === "interrupted" && type !== "job")) return next("restarting");
  if (cause === null && exit.code === 0 && (when !== "always" || type === "job")) return next("succeeded");
  // A job whose end nobody saw may have done its work.
  if (when === "never" || (type === "job" && cause === null && exit.code === null && exit.signal === null)) return next("failed");
  const inRow = readyAt !== null && now - readyAt >= steadyMs ? 0 : record.restartsInRow;
  if (attempts !== null && inRow >= attempts)
    return next("failed", `${reason}; restarts in a row have reached their cap of ${attempts}`);
  const waitMs = Math.min(delayMaxMs, (inRow > 0 ? delayMs || zeroDelayMs : delayMs) * 2 ** Math.min(inRow, 32));
  const message = `${reason}; it restarts after ${waitMs / 1_000} s`;
  return { ...next("restarting", message, report.restarts + 1), restartsInRow: inRow + 1, startAt: now + waitMs };
}

export const timeoutText = ({ template: { timeoutMs = 0 } }: Assignment): string =>
  `it ran into its timeout of ${timeoutMs / 1_000} s`;

function exitText({ code, signal, oom }: Exit): string {
  if (oom) return "killed: out of memory";
  if (signal !== null) return `ended by ${signal}`;
  return code === null ? "ended, and its exit code is unknown" : `exited with code ${code}`;
}
