/** A backup can stay away without any failure: its node is silent, a job hangs, or the leader keeps it waiting. So its age is watched too. */
import type { Condition } from "../../kernel/condition.ts";
import { minuteText } from "../../kernel/text/day-text.ts";
import type { World } from "../../kernel/world.ts";
import type { Schedule } from "../../workloads/spec/backup.ts";
import { nextDueTime } from "../../workloads/spec/schedule.ts";
import { isOpen, volumeJobs } from "../job/state.ts";
import type { Backup } from "../job/shapes.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { listMisdated } from "./dates.ts";
import type { Next } from "./events.ts";
import { backupCommandOf } from "./sets/backup-command.ts";
import { catalogOf, listIncompleteBackups } from "./state.ts";

/** A backup has until the next one is due, but within these limits. */
const graceMs = { min: 10 * 60_000, max: 6 * 3_600_000 };

export const volumeBackupOverdue: Condition = {
  name: "volume-backup-overdue",
  about: "the newest good backup of a volume is older than its schedule allows, or its first one has not come",
  severity: "warning",
  forMs: 0,
  effect: "redundancy",
  dueTimes: (_row, id, world) => [findDeadline(world, id)].filter(Number.isFinite),
  check(_row, id, world, now) {
    if (now < findDeadline(world, id)) return null;
    const newest = findLastGood(world, id);
    const name = nameOfVolume(world, id);
    return {
      summary:
        newest === undefined
          ? `volume ${name} has no good backup, although one was due`
          : `volume ${name} has had no good backup since ${minuteText(newest.at)}, although one was due`,
      next: {
        when: "to back it up now, or see why that fails",
        command: backupCommandOf(world, id),
      },
      alternatives: [{ when: "to see what its jobs wait for", command: `aether volume job list ${name}` }],
      needsPerson: true,
    };
  },
};

/** When the volume must have a newer backup. Never, if it has no schedule. */
function findDeadline(world: World, volume: string): number {
  const next = catalogOf(world, volume).next.backup;
  if (next === null) return Infinity;
  const newest = findLastGood(world, volume);
  const dueAt = findFirstDueTime(world, volume, next, newest);
  if (dueAt === Infinity) return Infinity;
  const intervalMs = dueAfter(next.schedule, dueAt) - dueAt;
  return dueAt + Math.min(Math.max(intervalMs, graceMs.min), graceMs.max);
}

const dueAfter = (schedule: Schedule, time: number): number => nextDueTime(schedule, time) ?? Infinity;

/**
 * The first due time since the newest good backup. It must be on record, for a job or as the next one, because a new schedule counts only from
 * when it was set. Once such a job has ended in vain, earlier ones may be forgotten, and the schedule alone tells.
 */
function findFirstDueTime(world: World, volume: string, next: typeof Next.Type, newest: Backup | undefined): number {
  const dueJobs = world
    .by(volumeJobs, "volume", volume)
    .filter(({ row }) => row.task.kind === "backup" && row.dueAt !== null && row.dueAt > (newest?.at ?? -Infinity));
  const onRecord = Math.min(next.at, ...dueJobs.flatMap(({ row }) => row.dueAt ?? []));
  if (newest === undefined) return onRecord;
  const bySchedule = dueAfter(next.schedule, newest.at);
  return dueJobs.some(({ row }) => !isOpen(row)) ? bySchedule : Math.max(bySchedule, onRecord);
}

/** A backup that is dated in the future would hide the lack of real ones. */
function findLastGood(world: World, volume: string): Backup | undefined {
  const incomplete = listIncompleteBackups(world, volume);
  const misdated = listMisdated(world, volume);
  return catalogOf(world, volume).backups.findLast((backup) => !incomplete.has(backup.id) && !misdated.includes(backup));
}
