/** Tracks how long a subject has been at each severity, for a rule's `forMs` and `clearMs`. Times are monotonic. */
import type { Statement } from "../alert/events.ts";
import type { Finding, Severity } from "../../kernel/condition.ts";

/** Well, warning, critical. */
export type Rank = 0 | 1 | 2;

export const rankSeverity = (severity: Severity | undefined): Rank =>
  severity === undefined ? 0 : severity === "warning" ? 1 : 2;

/** What was seen of a subject that is not well. */
export interface Breach {
  readonly level: 1 | 2;
  /** Describes the breach at its own severity, or at a lower one. */
  readonly finding: (severity: Severity) => Finding;
}

export class Streaks {
  /** Null: it is well. */
  breach: Breach | null = null;
  seenAt: number;
  /** `#atLeast`: since when its rank has been at least [1, 2]. `#atMost`: since when at most [0, 1]. Infinity while it is not. */
  #atLeast = [Infinity, Infinity];
  #atMost = [Infinity, Infinity];

  constructor(now: number) {
    this.seenAt = now;
  }

  see(breach: Breach | null, now: number): void {
    const level = breach?.level ?? 0;
    this.breach = breach;
    this.seenAt = now;
    this.#atLeast = this.#atLeast.map((since, at) => (level > at ? Math.min(since, now) : Infinity));
    this.#atMost = this.#atMost.map((since, at) => (level <= at ? Math.min(since, now) : Infinity));
  }

  /** The level that follows `current` by the evidence up to `upTo`, and when that would be another one. */
  next(current: Rank, upTo: number, forMs: number, clearMs: number): { readonly level: Rank; readonly dueAt: number } {
    const moves = ([2, 0, 1] as const).flatMap((level) => {
      if (level > current) return { level, at: (this.#atLeast[level - 1] ?? Infinity) + forMs };
      // One that is well is on its way to be resolved, and does not stop at warning.
      return level === current || (level === 1 && this.breach === null)
        ? []
        : { level, at: (this.#atMost[level] ?? Infinity) + clearMs };
    });
    const level = moves.find(({ at }) => at <= upTo)?.level ?? current;
    return { level, dueAt: Math.min(...moves.map(({ at }) => (at > upTo ? at : Infinity))) };
  }
}

const cut = (text: string, charsMax: number): string => {
  const line = text.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]+/gu, " ");
  return (line.length > charsMax ? `${line.slice(0, charsMax - 1)}…` : line).toWellFormed();
};

/** Findings quote programs and vendors. A statement is one line, of limited length. */
export const statementFrom = ({ summary, next, needsPerson = false, action }: Finding, severity: Severity): Statement => ({
  severity,
  summary: cut(summary, 400),
  next: { when: cut(next.when, 200), command: cut(next.command, 400) },
  needsPerson,
  action: action ?? null,
});
