/**
 * A marker is a file in an owner's repository that says which volume it has backups of. Snapshots are encrypted, and a backup's node has the
 * key of one generation only. By the markers it still tells a volume that has lost its data from one that is new.
 */
import { digestOfVolume } from "@aether/core/internal/storage/job/volume-digest";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import type { AgentPorts } from "../../../ports.ts";
import { reasonOf } from "../../../workloads/tasks/record.ts";
import type { Job } from "../job.ts";

const markersFolder = "volume-markers";
const markerPattern = /^[0-9a-f]+-[0-9a-f]+$/;

/**
 * A marker follows its backup, because that of a failed job would hold back a later volume for nothing. It never rejects: the backup is whole
 * without its marker, and the next one writes that.
 */
export async function markBackedUpVolumes(job: Job, log: AgentPorts["log"]): Promise<void> {
  if (job.outcome.backup === undefined || job.order.storage === undefined) return;
  await putMarkers(job).catch((error: unknown) => log.warn("backup-not-marked", { job: job.id, why: reasonOf(error) }));
}

async function putMarkers({ order, repositories }: Job): Promise<void> {
  const present = new Set((await repositories.listFiles(markersFolder)).map(({ name }) => name));
  for (const volume of order.vm?.disks ?? [order.volume]) {
    const marker = `${digestOfVolume(volume)}-${digestOfName(order, volume)}`;
    if (!present.has(marker)) await repositories.putFile(`${markersFolder}/${marker}`, "\n");
  }
}

/**
 * As in ownership.ts, a backup counts by the volume's id, or by one of its full names unless a volume that was renamed since has made it.
 * No marker is ever removed, because only a key shows whose snapshots are left. So they count while their repository has any snapshot.
 */
export async function mayBeInOtherGeneration({ order, repositories }: Job, volume: string): Promise<boolean> {
  const { renamedVolumes = [], formerNames = [], formerFullNames = [] } = order.owner ?? {};
  const renamed = new Set(renamedVolumes.map(digestOfVolume));
  const formerDigests = volume === order.volume ? formerFullNames.map(({ name }) => digestOfVolume(name)) : [];
  const names = new Set([digestOfName(order, volume), ...formerDigests]);
  function isOfVolume(marker: string): boolean {
    const [id = "", name = ""] = marker.split("-");
    return id === digestOfVolume(volume) || (names.has(name) && !renamed.has(id));
  }
  for (const generation of await repositories.listOtherGenerations(formerNames)) {
    const markers = (await repositories.listFiles(markersFolder, generation)).filter(({ name }) => markerPattern.test(name));
    // Snapshots without any marker may be of any volume: the markers have failed, or `restic copy` has left them behind.
    const mayHaveVolume = markers.length === 0 || markers.some(({ name }) => isOfVolume(name));
    if (mayHaveVolume && (await repositories.hasSnapshots(generation))) return true;
  }
  return false;
}

/** An order has the full name of a machine's first disk only. The id stands in for a missing one. */
function digestOfName(order: JobOrder, volume: string): string {
  const fullName = volume === order.volume ? order.owner?.fullName : undefined;
  return digestOfVolume(fullName ?? volume);
}
