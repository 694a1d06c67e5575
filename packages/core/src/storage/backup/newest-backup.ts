/** What the jobs of a volume tell about its newest backup. */
import type { World } from "../../kernel/world.ts";
import type { Outcome } from "../job/shapes.ts";
import { isPartial, parentOf, replacedBy, replacesData, volumeJobs, type VolumeJob } from "../job/state.ts";
import { catalogOf } from "./state.ts";

/** Why the newest backup of a volume may lack what its hook was to write. */
export function findHookWarning(world: World, volume: string): string | undefined {
  return findNewestBackupOutcome(world, volume)?.hookWarning;
}

/** What the node has reported with the volume's newest backup. */
export function findNewestBackupOutcome(world: World, volume: string): Outcome | undefined {
  const [newest] = world
    .by(volumeJobs, "volume", volume)
    .filter(({ row }) => row.outcome.backup !== undefined)
    .toSorted((a, b) => b.row.requested.index - a.row.requested.index);
  return newest?.row.outcome;
}

/** The last restore or rollback whose data is still in the volume, and not in its newest backup. */
export function findRestoreAfterBackup(world: World, volume: string): VolumeJob | undefined {
  const newest = catalogOf(world, volume).backups.at(-1);
  if (newest === undefined) return undefined;
  // The restore of a machine is one job, which only its first disk lists.
  const ofMachine = newest.machine === undefined ? [] : world.by(volumeJobs, "workload", parentOf(newest.machine));
  const replacements = [...world.by(volumeJobs, "volume", volume), ...ofMachine]
    .filter(({ row }) => row.state === "succeeded" && row.requested.at >= newest.at)
    .filter(({ row }) => replacesData(row.task) && replacedBy(row).includes(volume))
    .toSorted((a, b) => b.row.requested.index - a.row.requested.index);
  for (const job of replacements) {
    const { task } = job.row;
    const isFromNewest = task.kind === "restore" && task.backup === newest.id;
    if (!isFromNewest && task.kind !== "empty") return job;
    // Only the restore of single files leaves data of earlier restores in place.
    if (!isPartial(task)) return undefined;
  }
  return undefined;
}
