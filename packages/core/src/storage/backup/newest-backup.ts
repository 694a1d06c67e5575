/** What the jobs of a volume tell about its backups. */
import type { World } from "../../kernel/world.ts";
import type { Outcome } from "../job/shapes.ts";
import { parentOf, volumeJobs, type VolumeJobRow } from "../job/state.ts";
import { catalogOf } from "./state.ts";

/** The ids of the backups that an agent of 0.8.0 has made although their dump had failed. Only their jobs say so. */
export function listIncompleteBackups(world: World, volume: string): ReadonlySet<string> {
  // The backup of a machine is one job, which only its first disk lists.
  const machine = catalogOf(world, volume).backups.find((backup) => backup.machine !== undefined)?.machine;
  const ofMachine = machine === undefined ? [] : world.by(volumeJobs, "workload", parentOf(machine));
  const jobs = [...world.by(volumeJobs, "volume", volume), ...ofMachine];
  return new Set(jobs.flatMap(({ row: { outcome } }) => (outcome.hookWarning === undefined ? [] : (outcome.backup?.id ?? []))));
}

/** Whether the job must not be forgotten, because the catalog still has its incomplete backup. */
export const marksIncompleteBackup = (world: World, { volume, outcome }: VolumeJobRow): boolean =>
  outcome.hookWarning !== undefined && catalogOf(world, volume).backups.some(({ id }) => id === outcome.backup?.id);

/** Why an ended job has failed, or undefined. 0.8.0 has recorded a job whose dump had failed as a success. */
export function findFailure({ state, outcome }: VolumeJobRow): string | undefined {
  return state === "failed" ? (outcome.fault ?? "") : outcome.hookWarning;
}

/** What the node has reported with the volume's newest backup. */
export function findNewestBackupOutcome(world: World, volume: string): Outcome | undefined {
  const [newest] = world
    .by(volumeJobs, "volume", volume)
    .filter(({ row }) => row.outcome.backup !== undefined)
    .toSorted((a, b) => b.row.requested.index - a.row.requested.index);
  return newest?.row.outcome;
}
