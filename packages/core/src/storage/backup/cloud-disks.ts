/**
 * What jobs do about cloud disks (docs/internals/storage.md). A job waits for the disk of its volume. A restore
 * gives a new disk to a volume that it makes, and to one whose disk is gone or cannot come to the job's node.
 */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { isSamePlace, lacksDisk, storageOf, withStorage, type Storage } from "../../workloads/spec/storage.ts";
import { DiskAllocator, getsDiskOn, requestOfVolumes, type DiskRequest } from "../cloud-disk/allocate.ts";
import { asBorn } from "../claim/new-volume.ts";
import { whyOutOfReach, isUsableOnNode } from "../cloud-disk/holders.ts";
import { isMounted } from "../cloud-disk/state.ts";
import { findDisk, sizeDuringJob } from "../cloud-disk/users.ts";
import type { JobTask } from "../job/shapes.ts";
import { replacedBy, replacesData, type VolumeJob, type VolumeJobRow } from "../job/state.ts";
import { VolumeMoved, VolumeRebound } from "../volume/events.ts";
import { entryOfVolume, specOfVolume } from "../volume/replicas.ts";
import { volumes } from "../volume/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { VolumeSnapshotsListed } from "./events.ts";
import { declarationOf, needsData } from "./target.ts";

/** Why the job waits for its volume's disk, or null. */
export function explainDiskDelay(world: World, volume: string, task: JobTask): string | null {
  const row = world.get(volumes, volume)?.row;
  const disk = row && findDisk(world, row)?.row;
  if (disk?.state !== "kept" || !(needsData(task) || replacesData(task))) return null;
  const isUsable = isUsableOnNode(world, disk);
  if (isUsable && isMounted(disk) && disk.target === undefined) return null;
  // A restore at another node is the way on from a disk that its node cannot mount, or that no node of its zone can take.
  const namesOtherNode = "node" in task && task.node !== undefined && task.node !== disk.node;
  const isGivenUp = !needsData(task) && (isUsable ? namesOtherNode && disk.target === undefined : disk.delay !== undefined);
  const name = nameOfVolume(world, volume);
  return isGivenUp ? null : `${name} waits for its cloud disk; see: aether volume show ${name}`;
}

/** Undefined if the job makes no volume that needs a disk on this node. Without a node: on any node. */
export function requestOfJob(world: World, job: VolumeJobRow, node?: string): DiskRequest | undefined {
  const wanted = listDiskless(world, job, node).map((id) => ({
    id,
    sizeBytes: sizeDuringJob(world, job, id, declarationOf(world, id)?.sizeBytes ?? 0),
  }));
  if (wanted.length === 0) return undefined;
  const isRequired = wanted.some(
    ({ id }) => world.get(volumes, id) === undefined && isOnCloudDisk(entryOfVolume(world, id)?.driver ?? ""),
  );
  const request = { ...requestOfVolumes(world, wanted), isRequired };
  return node === undefined || getsDiskOn(world, node, request) ? request : undefined;
}

/** Why the node cannot attach the disk that the job needs, or null. */
export function whyNoDiskFor(world: World, { id, row }: VolumeJob, node: string): string | null {
  const request = requestOfJob(world, row, node);
  return request === undefined ? null : new DiskAllocator(world, id).whyNotOn(node, request);
}

/** For the entry that orders the job. `onNewStorage` corrects the storage in the terms of each of its volumes. */
export function placeRestored(world: World, { id, row }: VolumeJob, node: string) {
  const diskless = listDiskless(world, row, node);
  const request = requestOfJob(world, row, node);
  const onOwnDisk = { storage: { driver: "folder" } as const, events: [] };
  const { storage, events } =
    request === undefined ? onOwnDisk : new DiskAllocator(world, `${id}/${row.requested.index}`).take(node, request);
  const onNewStorage = <Terms extends Storage & { readonly volume: string }>(terms: Terms): Terms =>
    diskless.includes(terms.volume) ? withStorage(terms, storage) : terms;
  return { events, onNewStorage };
}

/** For the entry that orders the swap, if the data was not restored to the volume's present disk. That disk keeps what it has. */
export function rebindRestored(world: World, volume: string, place: Storage & { readonly node: string }): readonly DomainEvent[] {
  const row = world.get(volumes, volume)?.row;
  if (row === undefined || !isOnCloudDisk(row.driver) || isSamePlace(row, place)) return [];
  return [
    VolumeMoved.of(volume, { node: place.node }),
    VolumeRebound.of(volume, { storage: storageOf(place) }),
    VolumeSnapshotsListed.of(volume, { node: null, snapshots: [] }),
  ];
}

const listDiskless = (world: World, job: VolumeJobRow, node: string | undefined): readonly string[] =>
  replacedBy(job).filter((id) => needsDisk(world, id, node));

function needsDisk(world: World, id: string, node: string | undefined): boolean {
  const row = world.get(volumes, id)?.row;
  if (row !== undefined) {
    const disk = findDisk(world, row)?.row;
    const isAtHand = disk?.state === "kept" && disk.node === node && whyOutOfReach(world, disk, row.node) === null;
    return isOnCloudDisk(row.driver) && !isAtHand;
  }
  const spec = specOfVolume(world, id);
  const entry = entryOfVolume(world, id);
  return spec !== undefined && entry !== undefined && lacksDisk(asBorn(world, spec, id, entry));
}
