/**
 * Decides when the alert of one subject changes its severity. A streak is the time for which every observation of the subject has been at
 * least, or at most, at some severity. An alert rises when a streak has lasted the rule's `forMs`, and falls when one has lasted its
 * `clearMs`. One observation that does not fit ends a streak, and the next that fits begins a new one. All times are monotonic.
 *
 * | the alert is | it becomes | when the subject has been                             |
 * |--------------|------------|-------------------------------------------------------|
 * | not firing   | critical   | critical for `forMs`                                  |
 * |              | warning    | warning or critical for `forMs`                       |
 * | warning      | critical   | critical for `forMs`                                  |
 * |              | resolved   | healthy for `clearMs`                                 |
 * | critical     | resolved   | healthy for `clearMs`                                 |
 * |              | warning    | warning or healthy for `clearMs`, and is warning now  |
 *
 * If two lines are due, the upper one wins.
 */
import type { Finding, Severity } from "../../kernel/condition.ts";

/** Healthy, warning, critical. An alert that does not fire has the rank healthy. */
export type Rank = 0 | 1 | 2;

const healthy = 0;
const warning = 1;
const critical = 2;

/** An observation of a subject that is not healthy. */
export interface Breach {
  readonly level: 1 | 2;
  readonly delayFactor?: Finding["delayFactor"];
  /** Describes the breach at its own severity, or at a lower one. */
  readonly finding: (severity: Severity) => Finding;
}

/** The alert gets this level at `dueAt`, unless an observation ends the streak before. */
interface Transition {
  readonly level: Rank;
  readonly dueAt: number;
}

/** When a streak began, or null while the newest observation does not fit it. */
type StreakStart = number | null;

export class Streaks {
  /** The newest observation. Null if the subject was healthy. */
  breach: Breach | null = null;
  /** The time of the newest observation. */
  seenAt: number;
  #criticalSince: StreakStart = null;
  #atLeastWarningSince: StreakStart = null;
  #atMostWarningSince: StreakStart = null;
  #healthySince: StreakStart = null;

  constructor(now: number) {
    this.seenAt = now;
  }

  /** Since when the subject has not been healthy. */
  get breachedSince(): StreakStart {
    return this.#atLeastWarningSince;
  }

  /** Records an observation. `breach` is null for a healthy subject. */
  see(breach: Breach | null, now: number): void {
    const level = breach?.level ?? healthy;
    this.breach = breach;
    this.seenAt = now;
    this.#criticalSince = level === critical ? beginOrContinue(this.#criticalSince, now) : null;
    this.#atLeastWarningSince = level >= warning ? beginOrContinue(this.#atLeastWarningSince, now) : null;
    this.#atMostWarningSince = level <= warning ? beginOrContinue(this.#atMostWarningSince, now) : null;
    this.#healthySince = level === healthy ? beginOrContinue(this.#healthySince, now) : null;
  }

  /**
   * Gives the `level` that an alert at `current` should have, if the newest observation has held until `evidenceUntil`. It is `current`
   * if no transition is due by then. `dueAt` is the earliest later time at which a transition from `current` is due, and Infinity if no
   * streak leads to one.
   */
  next(current: Rank, evidenceUntil: number, forMs: number, clearMs: number): { readonly level: Rank; readonly dueAt: number } {
    const transitions = this.#transitionsFrom(current, forMs, clearMs);
    const due = transitions.find(({ dueAt }) => dueAt <= evidenceUntil);
    const laterTimes = transitions.map(({ dueAt }) => dueAt).filter((dueAt) => dueAt > evidenceUntil);
    return { level: due?.level ?? current, dueAt: Math.min(Infinity, ...laterTimes) };
  }

  /** The lines of the table above whose streak has begun, in the table's order. */
  #transitionsFrom(current: Rank, forMs: number, clearMs: number): readonly Transition[] {
    const riseTo = (level: Rank, since: StreakStart) => (since === null ? [] : [{ level, dueAt: since + forMs }]);
    const fallTo = (level: Rank, since: StreakStart) => (since === null ? [] : [{ level, dueAt: since + clearMs }]);

    if (current === healthy) return [...riseTo(critical, this.#criticalSince), ...riseTo(warning, this.#atLeastWarningSince)];
    if (current === warning) return [...riseTo(critical, this.#criticalSince), ...fallTo(healthy, this.#healthySince)];
    // A critical alert whose subject is healthy now stays critical until it is resolved, and does not stop at warning on the way.
    if (this.breach === null) return fallTo(healthy, this.#healthySince);
    return fallTo(warning, this.#atMostWarningSince);
  }
}

const beginOrContinue = (since: StreakStart, now: number): number => Math.min(since ?? now, now);

/** `severity` is undefined for an alert that does not fire. */
export function rankSeverity(severity: Severity | undefined): Rank {
  if (severity === undefined) return healthy;
  return severity === "warning" ? warning : critical;
}
