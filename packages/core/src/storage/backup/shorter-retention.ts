/**
 * Whether one policy deletes a volume's backups sooner than another. That is so in three cases, which are checked in this order:
 *
 * 1. The first kept all backups, and the second has rules.
 * 2. A rule is lower, or off.
 * 3. The schedule is more frequent, so that new backups fill a rule's places sooner.
 *
 * Each rule is compared by itself, because no other rule keeps just the same backups.
 */
import { durationText } from "../../config/backup-settings.ts";
import type { BackupPolicy, Schedule } from "../../workloads/spec/backup.ts";
import { nextDueTime } from "../../workloads/spec/schedule.ts";
import { recentBackups } from "../job/limits.ts";

export interface Retention {
  readonly keep: BackupPolicy["keep"];
  readonly schedule: Schedule | undefined;
  /** How long a database's log is kept. 0: not at all. */
  readonly windowMs: number;
}

type Rule = keyof Retention["keep"];

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

/** A rule keeps one backup of each period. Months and years need not be exact, since both schedules are measured alike. */
const periodsMs: Readonly<Record<Rule, number>> = {
  last: 1,
  hourly: hourMs,
  daily: dayMs,
  weekly: 7 * dayMs,
  monthly: 30 * dayMs,
  yearly: 365 * dayMs,
};
const rules = Object.keys(periodsMs) as readonly Rule[];

/** So many due times show a schedule's rhythm. */
const sampledMax = 32;

/** The reason in words, or null if `after` keeps every backup for as long as `before`. */
export function explainShorterRetention(before: Retention, after: Retention): string | null {
  if (keepsAll(after)) return null;
  if (keepsAll(before)) return "all were kept so far";
  const lowered = rules.find((rule) => isLowered(rule, before, after));
  if (lowered !== undefined) return `keep_${lowered} goes from ${formatCount(before, lowered)} to ${formatCount(after, lowered)}`;
  if (before.schedule?.cron === after.schedule?.cron) return null;
  return rules.some((rule) => fillsSooner(rule, before, after)) ? "more frequent backups push them out" : null;
}

/** The same for the log of a database, which the rules do not concern. */
export function explainShorterWindow(before: Retention, after: Retention): string | null {
  if (after.windowMs >= before.windowMs) return null;
  const shorter = after.windowMs === 0 ? "false" : durationText(after.windowMs);
  return `restore_window goes from ${durationText(before.windowMs)} to ${shorter}`;
}

const keepsAll = ({ keep }: Retention): boolean => Object.keys(keep).length === 0;

/** Without `keep_last`, the agent keeps the recent backups in its place. */
const keepsRecent = ({ keep }: Retention, rule: Rule): boolean => rule === "last" && keep.last === undefined;

const countOf = (retention: Retention, rule: Rule): number =>
  keepsRecent(retention, rule) ? recentBackups.countMax : (retention.keep[rule] ?? 0);

const formatCount = (retention: Retention, rule: Rule): string =>
  keepsRecent(retention, rule) ? `${recentBackups.countMax} of the last day` : String(countOf(retention, rule));

const isLowered = (rule: Rule, before: Retention, after: Retention): boolean =>
  countOf(after, rule) < countOf(before, rule) || (keepsRecent(after, rule) && !keepsRecent(before, rule));

/** A backup leaves a rule once all of the rule's places have newer ones. A higher count so makes up for a more frequent schedule. */
function fillsSooner(rule: Rule, before: Retention, after: Retention): boolean {
  if (countOf(before, rule) === 0) return false;
  const old = estimateLifetimes(before, rule);
  const next = estimateLifetimes(after, rule);
  return next.usual < old.usual || next.inBurst < old.inBurst;
}

/** For how many of its periods the rule keeps a backup: on average, and at the pace of the closest due times, which an average would hide. */
function estimateLifetimes(retention: Retention, rule: Rule): { readonly usual: number; readonly inBurst: number } {
  const gaps = retention.schedule === undefined ? [Infinity] : sampleGaps(retention.schedule, periodsMs[rule]);
  const limit = keepsRecent(retention, rule) ? recentBackups.withinMs : Infinity;
  const lifetimeAt = (gap: number): number => Math.min(gap * countOf(retention, rule), limit);
  return { usual: lifetimeAt(gaps.reduce((sum, gap) => sum + gap) / gaps.length), inBurst: lifetimeAt(Math.min(...gaps)) };
}

/**
 * The distances between the periods that get a backup. The due times are those after a fixed day and in UTC, so that neither the present
 * time nor a change of clocks alters the answer.
 */
function sampleGaps({ cron }: Schedule, periodMs: number): readonly number[] {
  const gaps: number[] = [];
  let previous: number | undefined;
  for (let afterMs = 0; gaps.length < sampledMax;) {
    const dueAt = nextDueTime({ cron, timeZone: "UTC" }, afterMs);
    if (dueAt === null) return [...gaps, Infinity];
    const period = Math.floor(dueAt / periodMs);
    if (previous !== undefined) gaps.push(period - previous);
    previous = period;
    afterMs = (period + 1) * periodMs - 1;
  }
  return gaps;
}
