/** What lies on a cloud disk, and who uses it. */
import type { World } from "../../kernel/world.ts";
import { spareRole, volumeMigrations, type VolumeMigration } from "../../migration/volume/state.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { placements, type Placement, type PlacementRow } from "../../workloads/placement/state.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import type { Storage } from "../../workloads/spec/storage.ts";
import { replacedBy, volumeJobs, type VolumeJobRow } from "../job/state.ts";
import { volumes, type Volume } from "../volume/state.ts";
import { diskAtLocation, locationOfDisk } from "./order.ts";
import { unsizedRoomBytes } from "./size.ts";
import { cloudDisks, type CloudDisk } from "./state.ts";
import { catalogOf } from "../backup/state.ts";
import { findReportedBytes } from "../../workloads/capacity/volume-limit.ts";

export interface SizedVolume {
  readonly id: string;
  readonly sizeBytes: number;
}

export const volumesOnDisk = (world: World, disk: string): readonly Volume[] => world.by(volumes, "disk", disk);

/** Undefined for any other storage, and for a volume that has no disk yet. */
export function findDisk(world: World, { driver, location }: Storage): CloudDisk | undefined {
  const id = isOnCloudDisk(driver) ? diskAtLocation(location) : undefined;
  return id === undefined ? undefined : world.get(cloudDisks, id);
}

/** Its volumes, what a restore or a migration is about to put there, and the copies that migrations have left. */
export function listContents(world: World, disk: string): readonly SizedVolume[] {
  const node = world.get(cloudDisks, disk)?.row.node ?? "";
  const location = locationOfDisk(disk);
  const restored = world.by(volumeJobs, "view", node).flatMap(({ row }) =>
    replacedBy(row).flatMap((id, position) => {
      const place = row.order?.disks?.[position] ?? row.order;
      return place?.location === location ? { id, sizeBytes: sizeDuringJob(world, row, id, place.sizeBytes) } : [];
    }),
  );
  const copied = world
    .by(volumeMigrations, "node", node)
    .flatMap(({ row }) =>
      row.volumes
        .filter(({ from, to }) => (spareRole(row) === "source" ? from : to).location === location)
        .map(({ id, sizeBytes }) => ({ id, sizeBytes: sizeBytes || (findReportedBytes(world, row.source.node, id) ?? 0) })),
    );
  const present = volumesOnDisk(world, disk).map(({ id, row }) => ({ id, sizeBytes: row.sizeBytes }));
  return [...new Map([...present, ...copied, ...restored].map((volume) => [volume.id, volume])).values()];
}

/** A restore puts the backup's data beside the present data, and a volume without a size may hold more than a new disk. */
export function sizeDuringJob(world: World, { task, volume }: VolumeJobRow, id: string, sizeBytes: number): number {
  const backup =
    task.kind === "restore" ? catalogOf(world, task.from).backups.find((each) => each.id === task.backup) : undefined;
  const usedBytes = findReportedBytes(world, world.get(volumes, volume)?.row.node ?? "", volume) ?? 0;
  const neededBytes = usedBytes + (backup?.bytes ?? backup?.listedBytes ?? 0);
  // The size of a machine's backup is that of all its disks.
  return id === volume || task.kind === "clone" ? Math.max(sizeBytes, neededBytes) : sizeBytes;
}

/** The sizes in bytes of all that the disk holds or is about to get. A disk for which this is empty is deleted once it has no files. */
export function listSizesOnDisk(world: World, disk: string): readonly number[] {
  const node = world.get(cloudDisks, disk)?.row.node ?? "";
  const contents = listContents(world, disk);
  const unsized = contents.filter(({ id }) => world.get(volumes, id)?.row.sizeBytes === 0);
  const neededBytes = unsized.reduce(
    (sum, { id, sizeBytes }) => sum + (sizeBytes || (findReportedBytes(world, node, id) ?? 0)),
    0,
  );
  // A disk never shrinks, so a restore or a migration that fits into the room of the volumes without a size must not add to it.
  const fits = neededBytes <= unsizedRoomBytes;
  return contents.map((volume) => (fits && unsized.includes(volume) ? 0 : volume.sizeBytes));
}

export function disksOfPlacement(world: World, row: PlacementRow): readonly CloudDisk[] {
  // No spec names a disk, so only these two fields can. This spares most plans the template.
  if ((row.rebound ?? row.disks) === undefined) return [];
  return (templateOf(world, row)?.volumes ?? []).flatMap((entry) => findDisk(world, entry) ?? []);
}

/** The placements that may have a file of the disk open, readers too. One on a silent node counts until that node is fenced. */
export function placementsOnDisk(world: World, { id, row }: Pick<CloudDisk, "id" | "row">): readonly Placement[] {
  const onNode = world.by(placements, "node", row.node ?? "");
  return onNode.filter((placement) => disksOfPlacement(world, placement.row).some((disk) => disk.id === id));
}

/** The migrations whose source keeps its copy on the disk. Only that node can delete it. */
export const listKeptCopies = (world: World, { id, row }: CloudDisk): readonly VolumeMigration[] =>
  world
    .by(volumeMigrations, "node", row.node ?? "")
    .filter(
      (migration) =>
        spareRole(migration.row) === "source" && migration.row.volumes.some(({ from }) => from.location === locationOfDisk(id)),
    );
