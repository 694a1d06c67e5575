/** Which volumes a snapshot of restic is a backup of. That of a whole machine counts for each disk (docs/internals/storage.md). */
import { allDisksOf } from "@aether/core/internal/storage/job/limits";
import { hostOf } from "./job.ts";
import type { Stored } from "./restic-output.ts";

export const diskTag = (at: number): string => `volume-${at}`;

/** In the order of the manifest's disks. None for the backup of a single volume. */
export function disksOf({ tags }: Pick<Stored, "tags">): readonly string[] {
  const disks: string[] = [];
  for (let disk; (disk = tags.get(diskTag(disks.length))) !== undefined;) disks.push(disk);
  return disks;
}

/** The instance, if the backup is one of a whole machine. */
export const machineOf = (stored: Stored): string | undefined =>
  disksOf(stored).length === 0 ? undefined : stored.host.split("@", 1).join().slice(0, 128).toWellFormed();

/** None if the backup is another tenant's. */
export function volumesOf(stored: Stored, tenant: string | null): readonly string[] {
  const [origin = ""] = stored.host.split("@", 1);
  if (stored.host !== hostOf(origin, tenant)) return [];
  return machineOf(stored) === undefined ? [origin] : [allDisksOf(origin), ...disksOf(stored)];
}
