/** Chooses the base backup and the pieces of a restore with `replay`, from a fresh listing (docs/internals/storage.md). */
import { setTimeout as sleep } from "node:timers/promises";
import { secondText } from "@aether/core/internal/kernel/text/day-text";
import type { ReplayPlan } from "@aether/core/internal/storage/database/history";
import type { ReplayTarget } from "@aether/core/internal/storage/database/kinds";
import { logLagMsMax } from "@aether/core/internal/storage/database/limits";
import type { Outcome } from "@aether/core/internal/storage/job/shapes";
import { nameIn, type Job } from "../../backup/job.ts";
import { claimBackups, type Claimed } from "../../backup/ownership.ts";
import { markLeftBehind } from "../../backup/restore-notes.ts";
import { partsOf } from "../../backup/two-parts.ts";
import type { StoredPiece } from "./store.ts";
import { listLogs, listSpans, type Base, type VolumeLog } from "./volume-logs.ts";

export interface Replay extends ReplayPlan<Base, StoredPiece> {
  readonly log: VolumeLog;
  readonly target: ReplayTarget;
}

/** How long a time after the last piece is waited for, and the pause between two listings. Tests shorten them. */
export const replayWaits = { pieceMs: logLagMsMax, pollMs: 3_000 };
/** A repository that takes no piece must not hold up a restore that needs none. */
const flushMs = 30_000;

/** `backup` is the one that the task names. From then on the job works in the repository of the chosen one. */
export async function planReplay(job: Job, from: string, backup: string, target: ReplayTarget): Promise<Replay> {
  job.reportProgress({ step: "reading the repository" });
  const [all] = await Promise.all([job.repositories.listPresent(), flushLog(job, from)]);
  const claimed = claimBackups(job.order, all, from);
  const isNamed = (each: Claimed): boolean => partsOf(each).some((id) => id.startsWith(backup));
  // A person may name the backup of another application, whose volume had this id. The log is then that application's too.
  const isForeign = claimed.find(isNamed)?.ownership === "foreign";
  const series = claimed.filter(({ ownership }) => (ownership === "foreign") === isForeign);
  const backups = markLeftBehind(job.order, all, series, from);
  const replay = await (target.kind === "end" ? planEnd(job, backups) : planTime(job, backups, target));
  job.repositories.select(replay.base.backup);
  return replay;
}

/** It copies the rest of the log if the volume's database runs on this node. Without that the plan ends earlier, and says so. */
export async function flushLog(job: Job, volume: string): Promise<void> {
  await job.databases
    ?.flush(volume, "restore", AbortSignal.any([job.signal, AbortSignal.timeout(flushMs)]))
    .catch(() => undefined);
}

export function failReplay(job: Job, reason: NonNullable<Outcome["replayFault"]>, message: string, cause?: unknown): Error {
  job.outcome.replayFault = reason;
  return new Error(message, { cause });
}

async function planEnd(job: Job, backups: readonly Claimed[]): Promise<Replay> {
  const target = { kind: "end" } as const;
  const log = (await listLogs(job, backups)).at(-1);
  const plan = log?.history.plan(target);
  if (log === undefined || plan == null) throw explainNoLog(job);
  const left = backups.findLast(({ isLeftBehind }) => isLeftBehind === true);
  if (left === undefined || plan.pieces.some(({ at, link }) => link.kind === "forks" && at > left.at))
    return { ...plan, log, target };
  // A restore has gone back, and its database has stored no piece since. So the end of the log is the data that it has replaced.
  const kept = backups.filter(({ isLeftBehind }) => isLeftBehind !== true);
  const earlier = (await listLogs(job, kept)).at(-1);
  const base = earlier?.bases.at(-1);
  if (earlier === undefined || base === undefined) throw explainNoLog(job);
  return { base, pieces: [], reaches: base.endedAt, log: earlier, target };
}

async function planTime(job: Job, backups: readonly Claimed[], target: Extract<ReplayTarget, { kind: "time" }>): Promise<Replay> {
  const waitsUntil = performance.now() + replayWaits.pieceMs;
  for (;;) {
    const logs = await listLogs(job, backups);
    for (const log of logs.toReversed()) {
      const plan = log.history.plan(target);
      if (plan !== null) return { ...plan, log, target };
    }
    const isAfterLog = logs.length > 0 && logs.every(({ pieces }) => pieces.every(({ at }) => at < target.at));
    if (!isAfterLog || performance.now() > waitsUntil) throw explainMissingTime(job, logs, target.at);
    job.reportProgress({ step: "waiting for the database's node to copy the rest of its log" });
    await sleep(replayWaits.pollMs, undefined, { signal: job.signal });
  }
}

function explainMissingTime(job: Job, logs: readonly VolumeLog[], at: number): Error {
  const spans = listSpans(logs);
  const until = spans.findLast((span) => span.until < at)?.until;
  const from = spans.find((span) => span.from > at)?.from;
  const before = until === undefined ? undefined : secondText(until);
  const after = from === undefined ? undefined : secondText(Math.ceil(from / 1_000) * 1_000);
  const fail = (reason: "before_window" | "in_gap" | "after_log", lack: string, advice: string): Error =>
    failReplay(job, reason, `the database's log ${lack} ${secondText(at)}; restore to ${advice}`);
  if (before === undefined)
    return after === undefined ? explainNoLog(job) : fail("before_window", "does not reach back to", `${after} or later`);
  return after === undefined
    ? fail("after_log", "ends before", `${before} or earlier`)
    : fail("in_gap", "has a gap at", `${before} or to ${after}`);
}

function explainNoLog(job: Job): Error {
  const advice = `restore a backup by its id; see: aether volume backup list ${nameIn(job.order)} --refresh`;
  return failReplay(job, "no_log", `the repository has no backup with a database's log; ${advice}`);
}
