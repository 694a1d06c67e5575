/** The restart policy: whether and when a task starts again after its process has ended. */
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import type { Phase } from "@aether/core/internal/workloads/placement/transitions";
import { isUnseen } from "@aether/core/internal/workloads/placement/unseen-exit";
import type { TaskRecord } from "./ports.ts";
import { updateReport } from "./record.ts";

/** After so long of being ready, earlier restarts no longer count as "in a row". */
export const steadyMs = 60_000;
/** The base of the back-off when `delay` is 0, so that a crash loop still slows down. */
const zeroDelayMs = 50;
export const unknownExit: Exit = { code: null, signal: null, oom: false };

/**
 * The task's next record. The first outcome that applies wins:
 * - `stopped` or `failed`, if the agent ended it on an order or evicted it;
 * - `restarting` uncounted once there is room, if its volume has filled the disk; a job fails;
 * - `restarting` at once and uncounted, if a restart was ordered or the node interrupted a task that is no job;
 * - `succeeded`, if it exited with 0 by itself and need not run always;
 * - `failed`, if it may not be restarted or has used up its attempts;
 * - `restarting` after an exponential back-off.
 */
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
    report: updateReport(report, { phase, exit, health, message, restarts, ...(cause?.tag && { cause: cause.tag }) }),
  });
  // Such a restart ends the row, or the members would take it for one more crash.
  const uncountedRestart = { ...next("restarting"), restartsInRow: 0 };
  const isJob = type === "job";
  const endedByItself = cause === null;
  if (cause?.why === "ordered") return next("stopped");
  if (cause?.why === "evicted") return { ...next("failed"), wasEvicted: true };
  if (cause?.why === "no-room") return isJob ? next("failed") : { ...uncountedRestart, awaitsRoom: true };
  if (cause?.why === "rerun" || (cause?.why === "interrupted" && !isJob)) return uncountedRestart;
  if (endedByItself && exit.code === 0 && (when !== "always" || isJob)) return next("succeeded");
  if (when === "never") return next("failed");
  // A job whose exit nobody saw may have done its work, and must not do it twice.
  if (isJob && endedByItself && isUnseen(exit)) return next("failed");
  const wasSteady = readyAt !== null && now - readyAt >= steadyMs;
  const inRow = wasSteady ? 0 : record.restartsInRow;
  if (attempts !== null && inRow >= attempts)
    return next("failed", `${reason}; restarts in a row have reached their cap of ${attempts}`);
  const baseMs = delayMs === 0 && inRow > 0 ? zeroDelayMs : delayMs;
  const waitMs = backoffMs(baseMs, Math.min(inRow, 32), delayMaxMs);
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
