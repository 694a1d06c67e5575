/** A database's receipt. Each change of it is an event, so the end of the last span is renewed only about once a minute. */
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { DatabaseReport } from "@aether/core/internal/storage/database/events";
import type { BaseBackup } from "@aether/core/internal/storage/database/history";
import { spansMax } from "@aether/core/internal/storage/job/limits";
import type { LogCopy } from "./log/copy.ts";

export interface Observation extends Pick<DatabaseReport, "database" | "workload" | "obstacle" | "log" | "copiedUntil"> {
  readonly progress: NonNullable<LogCopy["progress"]>;
  readonly bases: readonly BaseBackup[];
  /** The log has not been copied all the time because nobody asked for that, so nothing of it was lost. */
  readonly wasOff: boolean;
  /** Other words for a fault count as a change. They may differ with each attempt, so that is rare. */
  readonly mayReword: boolean;
}

/** Why a log is behind if nothing has failed. */
export const slowCopy = "it is written faster than it is copied, or the store is slow";

/** The third round after a receipt passes it. */
const endStepMs = 45_000;
/** A shorter span may hold no whole second, and is then not shown. */
const shownSpanMsMin = 2_000;

export function nextReceipt(last: DatabaseReport | undefined, seen: Observation, now: number): DatabaseReport {
  const { progress, bases, wasOff, mayReword, ...state } = seen;
  // The leader takes a base backup that has ended after `since` for the answer. So one that has not helped must lie before it.
  const since = Math.max(last?.needsBase?.since ?? now, ...bases.map(({ endedAt }) => endedAt + 1));
  const cause = progress.spans.length === 0 || wasOff ? "new" : "gap";
  const needsBase = progress.needsBase ? ({ cause, since } as const) : null;
  const next = { ...state, needsBase, spans: progress.spans.slice(-spansMax) };
  if (last === undefined || (mayReword && !isSameJson(last.log, next.log))) return next;
  return isSameJson(essenceOf(last), essenceOf(next)) && !isEndDue(last, next) ? last : next;
}

function isEndDue({ spans, copiedUntil: told = 0 }: DatabaseReport, { copiedUntil = 0 }: DatabaseReport): boolean {
  const span = spans.at(-1);
  if (span === undefined) return false;
  const shownFrom = span.from + shownSpanMsMin;
  return copiedUntil - told >= endStepMs || (told < shownFrom && shownFrom <= copiedUntil);
}

function essenceOf({ log, spans, copiedUntil: _copiedUntil, ...rest }: DatabaseReport): unknown {
  const hasFault = log.kind === "behind" && log.why !== slowCopy;
  return { ...rest, log: log.kind, hasFault, earlierSpans: spans.slice(0, -1), lastFrom: spans.at(-1)?.from ?? null };
}
