/** What the jobs of a volume tell about its backups. */
import type { World } from "../../kernel/world.ts";
import type { Outcome } from "../job/shapes.ts";
import { jobsOf, type VolumeJobRow } from "../job/state.ts";
import { withoutStandIns } from "./sets/jobs.ts";
import { catalogOf } from "./state.ts";

/** Whether the job must not be forgotten, because the catalog still has its incomplete backup. */
export const marksIncompleteBackup = (world: World, { volume, outcome }: VolumeJobRow): boolean =>
  outcome.hookWarning !== undefined && catalogOf(world, volume).backups.some(({ id }) => id === outcome.backup?.id);

/** Why an ended job has failed, or undefined. A stored job may count as a success although its dump has failed. */
export function findFailure({ state, outcome }: VolumeJobRow): string | undefined {
  return state === "failed" ? (outcome.fault ?? "") : outcome.hookWarning;
}

/** The volume's job of this kind that tells whether such jobs fail. */
export function findLastEndedJob(world: World, volume: string, kind: string): VolumeJobRow | undefined {
  const ended = withoutStandIns(jobsOf(world, volume))
    .map(({ row }) => row)
    .filter(({ task, state }) => task.kind === kind && (state === "succeeded" || state === "failed"));
  // A base backup for a log is repeated, and its database has the alert. But no repetition gets past an earlier volume's backups.
  const isLeftToRetry = (job: VolumeJobRow): boolean => job.state === "failed" && "forLog" in job.task;
  const last = ended.at(-1);
  return isOverEarlierBackups(last) ? last : ended.findLast((job) => !isLeftToRetry(job));
}

/** Whether the volume's last backup was refused over an earlier volume's backups. `volumeBackupFailing` has the reason and the commands. */
export const waitsOverEarlierBackups = (world: World, volume: string): boolean =>
  isOverEarlierBackups(findLastEndedJob(world, volume, "backup"));

export const isOverEarlierBackups = (job: VolumeJobRow | undefined): boolean =>
  job?.outcome.faultKind === "earlier-backups" || job?.outcome.faultKind === "unread-backups";

/** What the node has reported with the volume's newest backup. */
export function findNewestBackupOutcome(world: World, volume: string): Outcome | undefined {
  return jobsOf(world, volume).findLast(({ row }) => row.outcome.backup !== undefined)?.row.outcome;
}
