/** Fits a backup's cloud disks, and the volumes on them, to what the new cluster has found at its vendor. */
import type { WantedThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import { diskAtLocation } from "@aether/core/internal/storage/cloud-disk/order";
import type { BackedUpDisk } from "@aether/core/internal/storage/cloud-disk/restore";
import { cloudDisks } from "@aether/core/internal/storage/cloud-disk/state";
import type { VolumeRow } from "@aether/core/internal/storage/volume/row";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { isOnCloudDisk } from "@aether/core/internal/workloads/spec/drivers";
import { isStandalone, storageOf } from "@aether/core/internal/workloads/spec/storage";

export const readDisks = (things: readonly WantedThing[]): ReadonlyMap<string, BackedUpDisk> =>
  new Map(things.filter(({ noun }) => noun === cloudDisks.name).map(({ id, wanted }) => [id, wanted as BackedUpDisk]));

/**
 * `adoptedSizes` has the vendor's size of each adopted disk, in GiB by its id. Every other disk is left out, so its volumes count as lost and
 * come back from their backups: onto new disks if the new cluster has those, and otherwise into folders.
 */
export function fitDisks(
  things: readonly WantedThing[],
  adoptedSizes: ReadonlyMap<string, number>,
  hasCloudDisks: boolean,
): readonly WantedThing[] {
  return things.flatMap((thing) => {
    if (thing.noun === cloudDisks.name) {
      const sizeGiB = adoptedSizes.get(thing.id);
      const disk = thing.wanted as BackedUpDisk;
      return sizeGiB === undefined ? [] : { ...thing, wanted: { ...disk, made: { ...disk.made, sizeGiB }, isAdopted: true } };
    }
    const row = thing.wanted as VolumeRow;
    if (thing.noun !== volumes.name || !isOnCloudDisk(row.driver) || adoptedSizes.has(diskAtLocation(row.location) ?? ""))
      return thing;
    // Its instance makes it again.
    if (!row.used && !isStandalone(thing.id)) return [];
    return hasCloudDisks && row.used ? thing : { ...thing, wanted: asFolder(row) };
  });
}

/** As after a migration into a folder of its node. */
export function asFolder(row: VolumeRow): object {
  const { location: _location, options: _options, formerly = [], ...rest } = row;
  return { ...rest, driver: "folder", formerly: [...formerly, storageOf(row)] };
}

/** The ids of the volumes whose data is on one of the disks among these things. */
export function listAdoptedVolumes(things: readonly WantedThing[]): ReadonlySet<string> {
  const disks = readDisks(things);
  const isOnDisk = ({ noun, wanted }: WantedThing): boolean =>
    noun === volumes.name && disks.has(diskAtLocation((wanted as VolumeRow).location) ?? "");
  return new Set(things.filter(isOnDisk).map(({ id }) => id));
}
