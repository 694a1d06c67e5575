/**
 * Decides when a run's checks are made, and what their results add up to (docs/internals/workloads.md). A task may have two
 * kinds: a failing `health` check restarts it, and a failing `readiness` check only keeps traffic away.
 */
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { listChecks, type Check, type CheckKind } from "@aether/core/internal/workloads/spec/checks";
import type { Task } from "../runtime/runtime.ts";
import type { TaskRecord, WorkPorts } from "./ports.ts";
import { reasonOf } from "./record.ts";

/** Until the first success, the pause between checks is a quarter of the time for which the run has been checked, within these. */
const eagerMs = { min: 25, max: 1_000 };
/** Failures in the first part of a run are not reported: most programs start within this time. */
const quietMs = 10_000;
/**
 * The pause between two reports of a changed failure text doubles, within these. Each is an entry of the log, and the text may hold a
 * timestamp.
 */
const retellMs = { min: 5_000, max: 3_600_000 };

export type CheckStatus = Pick<PlacementReport, "health" | "message">;

const passed: CheckStatus = { health: "healthy", message: "" };

/**
 * Repeats the task's checks until the returned function is called. `onVerdict` gets null when the program is alive, or why it must be
 * restarted. `onStatus` gets each change of what the checks say together: the task is healthy while all of them pass.
 *
 * `isOutgoing`: its guest is being sent to another node, which slows it down or pauses it. A check that fails then, or while the guest is
 * paused, keeps traffic away, but does not count towards a restart: that would lose the memory which the migration is to keep.
 */
export function watchHealth(
  ports: WorkPorts,
  task: Task,
  { startAt, readyAt, report }: TaskRecord,
  onVerdict: (fault: string | null) => void,
  onStatus: (status: CheckStatus) => void = () => undefined,
  isOutgoing: () => boolean = () => false,
): () => void {
  // An earlier agent may have watched this run.
  const before: Record<CheckKind, CheckStatus["health"]> = {
    health: readyAt === null ? "unknown" : "healthy",
    readiness: report.health,
  };
  const checks = listChecks(task.template);
  const statuses = new Map(checks.map(([kind]): [CheckKind, CheckStatus] => [kind, { health: before[kind], message: "" }]));
  let told: CheckStatus = { health: report.health, message: "" };

  const cancellers = checks.map(([kind, check]) =>
    repeatCheck(ports, task, { kind, check, startAt, health: before[kind], isOutgoing }, (status, fault, isFatal) => {
      const all = [...statuses.set(kind, status).values()];
      const unknown = all.filter(({ health }) => health === "unknown");
      const worst =
        all.find(({ health }) => health === "unhealthy") ?? unknown.find(({ message }) => message !== "") ?? unknown[0] ?? passed;
      if (worst.health !== told.health || worst.message !== told.message) onStatus((told = worst));
      if (status.health === "unknown") return;
      if (kind === "health" && (status.health === "healthy" || isFatal)) onVerdict(status.health === "healthy" ? null : fault);
      // Without a health check, the task counts as started once its readiness is known, even as failing. A corrected secret can then be
      // signalled to it.
      else if (task.template.health === undefined) onVerdict(null);
    }),
  );
  return () => cancellers.forEach((cancel) => cancel());
}

interface Watched {
  readonly kind: CheckKind;
  readonly check: Check;
  readonly startAt: number;
  readonly health: CheckStatus["health"];
  readonly isOutgoing: () => boolean;
}

/** `onResult` is called after each check. `isFatal`: enough checks in a row have failed without an excuse. */
function repeatCheck(
  { clock, checkHealth, runtimeOf }: WorkPorts,
  task: Task,
  { kind, check: { intervalMs, timeoutMs, graceMs, failures }, startAt, health, isOutgoing }: Watched,
  onResult: (status: CheckStatus, fault: string | null, isFatal: boolean) => void,
): () => void {
  let status: CheckStatus = { health, message: "" };
  // `startAt` is before the engine's own work, which can take seconds, and says nothing of how slow the program is.
  const watchedSince = clock.now();
  let failuresInRow = 0;
  let excused = 0;
  // While the health is unknown, checks come faster than the interval. They must not use up the allowed failures, so a failure counts only
  // from this time on, once in each interval.
  let countsAt = startAt + Math.max(graceMs, intervalMs);
  // The earliest time at which a new failure text is reported while the health stays the same.
  let tellsAt = Math.min(countsAt, startAt + quietMs);
  let tellPauseMs = retellMs.min;

  const afterFailure = (fault: string, now: number): CheckStatus => {
    if (status.health !== "unknown" || now >= countsAt) {
      failuresInRow = failuresInRow + 1;
      countsAt = now + intervalMs;
    }
    const next = failuresInRow >= failures ? "unhealthy" : status.health;
    const message = `its ${kind} check ${next === "unhealthy" ? "failed" : "has not passed"}: ${fault}`;
    const hasNothingToTell = next === status.health && (now < tellsAt || message === status.message);
    if (next === "healthy" || hasNothingToTell) return status;
    tellPauseMs = next === status.health ? Math.min(retellMs.max, 2 * tellPauseMs) : retellMs.min;
    tellsAt = now + tellPauseMs;
    return { health: next, message };
  };
  const check = (): void => {
    const attempt = new AbortController();
    const wasOutgoing = isOutgoing();
    const cancelTimeout = clock.after(timeoutMs, () => settle(`no answer within ${timeoutMs / 1_000} s`));
    cancel = () => {
      cancelTimeout();
      attempt.abort();
    };
    const settle = (fault: string | null): void => {
      if (attempt.signal.aborted) return;
      cancel();
      if (fault === null || task.template.vm === undefined) return conclude(fault, false);
      let isCancelled = false;
      cancel = () => void (isCancelled = true);
      const isHeld = async () => wasOutgoing || isOutgoing() || (await (await runtimeOf(task)).isPaused?.(task)) === true;
      void isHeld().then((held) => isCancelled || conclude(fault, held));
    };
    const conclude = (fault: string | null, isExcused: boolean): void => {
      const now = clock.now();
      if (fault === null) failuresInRow = 0;
      status = fault === null ? passed : afterFailure(fault, now);
      if (fault === null || isExcused) excused = failuresInRow;
      const eager = Math.min(intervalMs, eagerMs.max, Math.max(eagerMs.min, Math.floor((now - watchedSince) / 4)));
      cancel = clock.after(status.health === "unknown" ? eager : intervalMs, check);
      onResult(status, fault, failuresInRow - excused >= failures);
    };
    void checkHealth(task, attempt.signal, kind)
      .then(() => null, reasonOf)
      .then(settle);
  };
  let cancel = clock.after(eagerMs.min, check);
  return () => cancel();
}
