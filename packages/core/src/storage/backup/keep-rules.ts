/** The retention rules as `restic forget` applies them, for backups that no single repository has together. An agent imports this too. */
import { dayText } from "../../kernel/text/day-text.ts";
import type { BackupPolicy } from "../../workloads/spec/backup.ts";
import { recentBackups } from "../job/limits.ts";

type Rules = BackupPolicy["keep"];

interface Dated {
  readonly id: string;
  readonly at: number;
}

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

/** In UTC. Weeks begin on Monday, and the first of January 1970 was a Thursday. */
const periodOf: Readonly<Record<keyof Rules, (backup: Dated) => string | number>> = {
  last: ({ id }) => id,
  hourly: ({ at }) => Math.floor(at / hourMs),
  daily: ({ at }) => Math.floor(at / dayMs),
  weekly: ({ at }) => Math.floor((at / dayMs + 3) / 7),
  monthly: ({ at }) => dayText(at).slice(0, 7),
  yearly: ({ at }) => dayText(at).slice(0, 4),
};

/** Each rule keeps the last backup of so many periods that have one. `backups` are oldest first. */
export function applyRules<Backup extends Dated>(backups: readonly Backup[], rules: Rules): readonly Backup[] {
  return Object.entries(periodOf).flatMap(([rule, period]) => {
    const count = rules[rule as keyof Rules];
    const lastOfEachPeriod = [...new Map(backups.map((backup) => [period(backup), backup])).values()];
    return count === undefined ? [] : lastOfEachPeriod.slice(-count);
  });
}

/**
 * The rule `keep_daily` keeps only the last backup of a day. So a backup "to be safe" after a mistake would remove the night's good one,
 * and a backup after a release would remove the one from before it. Unless the policy has its own `keep_last`, recent backups stay.
 */
export function withRecentBackups(rules: Rules, backups: readonly Dated[], now: number): Rules {
  const recent = backups.filter(({ at }) => at > now - recentBackups.withinMs && at <= now);
  if (rules.last !== undefined || recent.length === 0) return rules;
  return { ...rules, last: Math.min(recent.length, recentBackups.countMax) };
}

/** What the policy's rules remove of `backups`, which are oldest first. Without a rule, all are kept. */
export function listUnkept<Backup extends Dated>(backups: readonly Backup[], rules: Rules, now: number): readonly Backup[] {
  if (Object.keys(rules).length === 0) return [];
  const kept = new Set(applyRules(backups, withRecentBackups(rules, backups, now)));
  // From 0.17 on, restic also keeps the oldest backup while a rule has not used up its count.
  const hasRoom = Object.entries(rules).some(([rule, count]) => applyRules(backups, { [rule]: count }).length < count);
  return backups.slice(hasRoom ? 1 : 0).filter((backup) => !kept.has(backup));
}
