/** A database's receipt. Each change of it is an event, so it stays as it is while only the end of a growing span moves. */
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { DatabaseReport, LogState } from "@aether/core/internal/storage/database/events";
import type { BaseBackup } from "@aether/core/internal/storage/database/history";
import { spansMax } from "@aether/core/internal/storage/job/limits";
import type { LogCopy } from "./log/copy.ts";

export interface Observation extends Pick<DatabaseReport, "database" | "workload" | "obstacle" | "log"> {
  readonly progress: NonNullable<LogCopy["progress"]>;
  readonly bases: readonly BaseBackup[];
  /** The log has not been copied all the time because nobody asked for that, so nothing of it was lost. */
  readonly wasOff: boolean;
  /** Other words for a fault count as a change. They may differ with each attempt, so that is rare. */
  readonly mayReword: boolean;
}

export interface LogFacts extends Pick<LogCopy, "damagedAt"> {
  readonly isStopped: boolean;
  /** No round has caught up with the log for too long. */
  readonly isLate: boolean;
  /** Of the last round. */
  readonly fault: { readonly why: string; readonly isStoreSilent?: true } | undefined;
}

/** Why a log is behind if nothing has failed. */
export const slowCopy = "it is written faster than it is copied, or the store is slow";

export function nextReceipt(last: DatabaseReport | undefined, seen: Observation, now: number): DatabaseReport {
  const { progress, bases, wasOff, mayReword, ...state } = seen;
  // The leader takes a base backup that has ended after `since` for the answer. So one that has not helped must lie before it.
  const since = Math.max(last?.needsBase?.since ?? now, ...bases.map(({ endedAt }) => endedAt + 1));
  const cause = progress.spans.length === 0 || wasOff ? "new" : "gap";
  const needsBase = progress.needsBase ? ({ cause, since } as const) : null;
  const next = { ...state, needsBase, spans: progress.spans.slice(-spansMax) };
  if (last === undefined || (mayReword && !isSameJson(last.log, next.log))) return next;
  return isSameJson(essenceOf(last), essenceOf(next)) ? last : next;
}

export function nextLogState(last: LogState | undefined, { damagedAt, isStopped, isLate, fault }: LogFacts): LogState {
  // The files of a server that still writes may seem damaged for a moment. But known damage does not end with an attempt to start.
  if (damagedAt !== undefined && (isStopped || isLate || last?.kind === "behind"))
    return { kind: "behind", why: `it is damaged at ${damagedAt}, so a restore has only the commits before that` };
  if (isStopped) return { kind: "stopped" };
  if (isLate) return { kind: "behind", ...(fault ?? { why: slowCopy }) };
  // A server that has just been started may not answer yet.
  return fault !== undefined && last?.kind === "stopped" ? { kind: "stopped" } : { kind: "copying" };
}

function essenceOf({ log, spans, ...rest }: DatabaseReport): unknown {
  const hasFault = log.kind === "behind" && log.why !== slowCopy;
  // Nobody can infer the end of a log that has come to a halt, or that is copied only from its files.
  const endedSpans = hasFault || log.kind === "stopped" || log.kind === "off" ? spans : spans.slice(0, -1);
  return { ...rest, log: log.kind, hasFault, endedSpans, lastFrom: spans.at(-1)?.from ?? null };
}
