/**
 * A marker is a file in an owner's repository that says which volume it has backups of. Snapshots are encrypted, and a backup's node has the
 * key of one generation only. By the markers it still tells a volume that has lost its data from one that is new.
 */
import { digestOfVolume } from "@aether/core/internal/storage/job/volume-digest";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import type { Job } from "../job.ts";

const markersFolder = "volume-markers";

/** A marker follows its backup, because that of a failed job would hold back a later volume for nothing. */
export async function markBackedUpVolumes({ order, outcome, repositories }: Job): Promise<void> {
  if (outcome.backup === undefined || order.storage === undefined) return;
  const present = new Set((await repositories.listFiles(markersFolder)).map(({ name }) => name));
  for (const volume of order.vm?.disks ?? [order.volume]) {
    const marker = `${digestOfVolume(volume)}-${digestOfName(order, volume)}`;
    if (!present.has(marker)) await repositories.putFile(`${markersFolder}/${marker}`, "\n");
  }
}

/** As in ownership.ts, a backup counts by the volume's id, or by its full name unless a volume that was renamed since has made it. */
export async function isMarkedInOtherGeneration({ order, repositories }: Job, volume: string): Promise<boolean> {
  const renamed = new Set(order.owner?.renamedVolumes.map(digestOfVolume));
  function isOfVolume(marker: string): boolean {
    const [id = "", name] = marker.split("-");
    return id === digestOfVolume(volume) || (name === digestOfName(order, volume) && !renamed.has(id));
  }
  for (const generation of await repositories.listOtherGenerations()) {
    const markers = await repositories.listFiles(markersFolder, generation);
    if (markers.some(({ name }) => isOfVolume(name))) return true;
  }
  return false;
}

/** An order has the full name of a machine's first disk only. The id stands in for a missing one. */
function digestOfName(order: JobOrder, volume: string): string {
  const fullName = volume === order.volume ? order.owner?.fullName : undefined;
  return digestOfVolume(fullName ?? volume);
}
