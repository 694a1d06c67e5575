/** Which volumes a snapshot of restic is a backup of. That of a whole machine counts for each disk (docs/internals/storage/machine-backups.md). */
import { allDisksOf } from "@aether/core/internal/storage/job/limits";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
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

export const backupsOf = (all: readonly Stored[], volume: string, tenant: string | null): readonly Stored[] =>
  all.filter((stored) => volumesOf(stored, tenant).includes(volume));

/**
 * The backups of `from`, as a job sees them. Those of its own volume include the parts of sets that have its full name, since another
 * cluster may have given that volume another id. Within one set the name counts for more than the id.
 */
export function backupsFor(
  { volume, tenant, fullName }: Pick<JobOrder, "volume" | "tenant" | "fullName">,
  all: readonly Stored[],
  from: string,
): readonly Stored[] {
  if (fullName === undefined || from !== volume) return backupsOf(all, from, tenant);
  const byName = new Set(all.filter((each) => each.tags.get("set-volume") === fullName && volumesOf(each, tenant).length > 0));
  const namedSets = new Set(Array.from(byName, ({ tags }) => tags.get("set")));
  const byId = new Set(backupsOf(all, from, tenant).filter(({ tags }) => !tags.has("set") || !namedSets.has(tags.get("set"))));
  return all.filter((each) => byName.has(each) || byId.has(each));
}
