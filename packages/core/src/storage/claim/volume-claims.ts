/**
 * What a workload may ask of volumes that exist, and what becomes of them when its instance wins a node
 * (docs/internals/storage.md). Claims commit with the placement.
 *
 * A claim is looked at three times:
 * 1. When a spec is declared, `volumesRefusal` refuses what could never work.
 * 2. Before an instance is auctioned, `claimObstacle` says what it has to wait for.
 * 3. In the auction, `listGrowingVolumes` gives the volumes that need room, and `claimEvents` the events that go with the placement.
 *
 * An *entry* is one item of a template's `volumes`. Its volume's id is FROM.SLOT.NAME, where FROM is the workload's name unless the entry
 * has `from`. An entry with `from` and `readOnly` is a *reader* of another workload's volume; with `from` alone it adopts that volume as its
 * new writer. An entry with `volume` names a *standalone* volume, which an operator has created. A *plugged* entry is in no spec: it stands
 * for a standalone volume that is attached to a machine. An entry with `ofApplication` is one of several users of an application's volume
 * (application-volumes.ts).
 *
 * A migration can give a volume another driver or location. `asMigrated` then reads an entry that names the former storage as if it named
 * the present one, so the spec may stay as it is.
 *
 * Invariants: a volume stays with its tenant, and has one writer at a time unless it is an application's. A spec never shrinks a volume or
 * changes its driver or location, which would lose its data. A volume is not deleted while an instance reads it.
 */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { whyNoDisks } from "../../workloads/placement/disks.ts";
import { placements, type Placement } from "../../workloads/placement/state.ts";
import { parentOf, restoreOf } from "../job/state.ts";
import * as events from "../volume/events.ts";
import { asMigrated, lacksOrigin, unbound, volumes, writerOf, type Volume } from "../volume/state.ts";
import type { Room } from "../../workloads/bid/protocol.ts";
import {
  applicationVolumeIds,
  entryFor,
  isPlugged,
  isReader,
  isShared,
  storageKey,
  storageOf,
  volumeIdOf,
  driverNeed,
  withStorage,
  type Storage,
} from "../../workloads/spec/storage.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { wantsInstances, workloads } from "../../workloads/workload/state.ts";
import { workloadOfVolume, isApplicationVolume, mountingWorkloads } from "../../workloads/placement/volume-users.ts";
import { openMoveOf } from "../../migration/volume/state.ts";
import { sharingEvents, sharingObstacle } from "./application-volumes.ts";
import { stopTargetOf } from "../../workloads/placement/stop-target.ts";
import type { WantedVolume } from "../../workloads/successor/events.ts";
import { isGrowing, sumGrowth } from "../../workloads/capacity/volume-growth.ts";
import { type Entry, storageMismatch } from "../../workloads/workload/volume-refusals.ts";
import { beginEvents, asBorn } from "./new-volume.ts";
import { sizeEvents } from "../../workloads/capacity/volume-limit.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { nameOfWorkload, nameOfVolume } from "../../workloads/names/resolve.ts";
import { watchEvents } from "../../workloads/placement/volume-watch.ts";

/** One instance of a workload. */
export interface Claimant {
  readonly workload: string;
  readonly slot: string;
  readonly spec: WorkloadSpec;
}

/**
 * Why the instance cannot have this volume on any node now, or null. `leaving` is a placement that will have stopped by then.
 * The state of the volume is checked first, and then whether it is free for this reader or writer. A writer's volume that does not exist
 * yet is no obstacle, unless it is standalone: the placement creates it.
 */
export function claimObstacle(world: World, { workload, slot, spec }: Claimant, entry: Entry, leaving?: string): string | null {
  const id = volumeIdOf(workload, slot, entry);
  const volume = world.get(volumes, id);
  if (volume !== undefined && volume.row.tenant !== (spec.tenant ?? null)) return `the id ${id} is taken`;
  if (volume?.row.wanted === "deleted") return `${nameOfVolume(world, id)} is being deleted on ${volume.row.node}`;
  const obstacle = standaloneObstacle(world, spec, entry, volume, leaving) ?? migrationObstacle(world, id, entry);
  if (obstacle !== null) return obstacle;
  if (volume !== undefined) {
    // The spec was checked when it was declared, but a restore can bring back a spec from before the volume was made again.
    const mismatch = storageMismatch(world, volume, entry);
    if (mismatch !== null) return mismatch;
    const handover = volume.row.drbd?.handover;
    if (handover != null) return `${nameOfVolume(world, id)} is moving to its copy on ${handover.to}`;
  }
  if (isReader(entry)) return readerObstacle(world, id, volume);
  if (isApplicationVolume(world, id))
    return strangerObstacle(world, workload, entry, id) ?? sharingObstacle(world, workload, spec, id);
  return volume === undefined ? null : adoptionObstacle(world, workload, slot, volume);
}

/** No rule would stop a workload that is not among the volume's users, so it must not start. */
function strangerObstacle(world: World, workload: string, entry: Entry, id: string): string | null {
  const isUser = entry.ofApplication !== undefined || mountingWorkloads(world, id).some((each) => each.id === workload);
  return isUser ? null : `${id} is the volume ${nameOfVolume(world, id)} now`;
}

/** Null for an entry that names no standalone volume. */
function standaloneObstacle(
  world: World,
  spec: WorkloadSpec,
  entry: Entry,
  volume: Volume | undefined,
  leaving?: string,
): string | null {
  const standaloneName = entry.volume;
  if (standaloneName === undefined) return null;
  if (volume === undefined)
    return `there is no volume ${standaloneName}; to make it: aether volume create ${standaloneName} --size SIZE`;
  const { id, row } = volume;
  const detachHint = `To take it away: aether volume detach ${nameOfVolume(world, id)}`;
  // A plugged entry is the attachment itself. An entry of a spec competes with it.
  if (row.attachedTo !== undefined && !isPlugged(entry))
    return `${nameOfVolume(world, id)} is attached to ${row.attachedTo}. ${detachHint}`;
  const holder = world.by(placements, "disk", id).find((placement) => placement.id !== leaving);
  if (holder !== undefined) return `${holder.id} may still be writing to ${nameOfVolume(world, id)}`;
  if (row.node === unbound && row.requestedNode != null)
    return `${nameOfVolume(world, id)} waits for its node ${row.requestedNode}`;
  if (lacksOrigin(row))
    return `${nameOfVolume(world, id)} does not hold its snapshot's data; see: aether volume show ${nameOfVolume(world, id)}`;
  // The spec suited the disk when that was attached, but a restore of the log can bring back another spec.
  const why = isPlugged(entry) ? whyNoDisks(spec, row.driver) : null;
  return why === null ? null : `${nameOfVolume(world, id)} is attached to it, and its workload ${why}. ${detachHint}`;
}

/** A migration that is neither committed nor aborted keeps all instances off the volume, except its writer while a pre-copy still copies. */
function migrationObstacle(world: World, id: string, entry: Entry): string | null {
  const migration = openMoveOf(world, id);
  if (migration === undefined) return null;
  const copiesWhileInUse = migration.row.mode === "precopy" && migration.row.phase === "copying";
  if (copiesWhileInUse && !isReader(entry)) return null;
  return `${nameOfVolume(world, id)} is being migrated by operation ${migration.id}`;
}

/** A reader waits until the writer has used the volume, and while the volume is restored. It does not wait for the writer to stop. */
function readerObstacle(world: World, id: string, volume: Volume | undefined): string | null {
  if (restoreOf(world, parentOf(id))?.row.volume === id) return `${nameOfVolume(world, id)} is being restored`;
  return volume?.row.used === true ? null : `there is no volume ${nameOfVolume(world, id)} to read yet`;
}

/** Another workload's volume can be adopted only when that workload no longer wants it, and its placement that has it has ended. */
function adoptionObstacle(world: World, workload: string, slot: string, volume: Volume): string | null {
  const { id } = volume;
  const writer = writerOf(volume);
  if (writer === workload) return null;
  const writerRow = world.get(workloads, writer)?.row;
  // A workload wants no instances while it is stopped or removed, and a job wants none between its runs.
  const isWantedByWriter =
    writerRow !== undefined && wantsInstances(writerRow) && entryFor(writer, writerRow.spec.template.volumes, id) !== undefined;
  if (isWantedByWriter)
    return `${nameOfVolume(world, id)} has one writer, which is ${writer}. To take it over: aether workload stop ${nameOfWorkload(world, writer)}`;
  // A placement on a silent node has not ended, so it holds the volume until that node is fenced.
  const holder = world.by(placements, "instance", `${writer}.${slot}`).find((placement) => holdsVolume(world, placement, id));
  return holder === undefined ? null : `${holder.id} may still be writing to ${nameOfVolume(world, id)}`;
}

/** Whether the placement has not ended, and has the volume in the template that it runs. That may be an earlier one than its workload's. */
function holdsVolume(world: World, { row }: Placement, id: string): boolean {
  if (row.ended !== null) return false;
  const entries = templateOf(world, row)?.volumes ?? [];
  return entries.some((entry) => volumeIdOf(row.workload, row.slot, entry) === id);
}

/** The placements that read the volume now. The row's `readers` only says in which workloads to search. */
export const readersOf = (world: World, { id, row }: Volume): readonly Placement[] =>
  (row.readers ?? []).flatMap((name) => world.by(placements, "workload", name).filter((each) => holdsVolume(world, each, id)));

/** Why these volumes cannot be deleted, or null. */
export function readerRefusal(world: World, doomed: readonly Volume[]): Rejection | null {
  for (const volume of doomed) {
    const [reader] = readersOf(world, volume);
    if (reader === undefined) continue;
    const hint = `stop it first: aether workload stop ${nameOfWorkload(world, stopTargetOf(world, reader))}`;
    return reject("conflict", `${reader.id} reads volume ${nameOfVolume(world, volume.id)}`, hint);
  }
  return null;
}

/** The volumes that the instance's placement creates or enlarges. A reader does neither. */
export const listGrowingVolumes = (world: World, { workload, slot, spec }: Claimant): readonly WantedVolume[] =>
  spec.template.volumes
    .filter((entry) => !isReader(entry))
    .map((entry): WantedVolume => ({
      id: volumeIdOf(workload, slot, entry),
      sizeBytes: entry.sizeBytes,
      storage: storageOf(asBorn(world, spec, volumeIdOf(workload, slot, entry), entry)),
      ...(entry.ofApplication && { hasSeveralUsers: true }),
    }))
    .filter((volume) => isGrowing(world, volume));

/** What the instance's new and growing volumes add to the node's storage, or to the tenant's quota. */
export const volumeDemand = (world: World, claimant: Claimant, of: "node" | "tenant"): Room =>
  sumGrowth(world, listGrowingVolumes(world, claimant), of);

/** The volumes that the instance would write to. */
export const claimedIds = ({ workload, slot, spec }: Claimant): readonly string[] =>
  spec.template.volumes.flatMap((entry) => (isReader(entry) ? [] : volumeIdOf(workload, slot, entry)));

/** The volumes that no other instance may claim in the same batch. Users can share an application's volume whose row needs no change. */
export function exclusiveIds(claimant: Claimant, changes: readonly DomainEvent[]): readonly string[] {
  const unchanged = applicationVolumeIds(claimant.spec.template).filter((id) => changes.every((event) => event.id !== id));
  return claimedIds(claimant).filter((id) => !unchanged.includes(id));
}

/** The events that create, move, grow or adopt the instance's volumes. They go into the log entry that places it on this node. */
export function* claimEvents(world: World, claimant: Claimant, node: string): Iterable<DomainEvent> {
  const { workload, slot, spec } = claimant;
  for (const entry of spec.template.volumes) {
    const id = volumeIdOf(workload, slot, entry);
    if (isReader(entry)) yield* readerEvents(world, workload, id);
    else yield* writerEvents(world, claimant, entry, id, node);
  }
}

/** Lists the workload among the volume's readers, if it is not there yet. The new list drops the workloads that no longer read. */
function readerEvents(world: World, workload: string, id: string): readonly DomainEvent[] {
  const volume = world.get(volumes, id);
  if (volume?.row.readers?.includes(workload) === true) return [];
  const otherReaders = volume === undefined ? [] : readersOf(world, volume).map(({ row }) => row.workload);
  return [events.VolumeReadersChanged.of(id, { readers: [...new Set([workload, ...otherReaders])] })];
}

function* writerEvents(
  world: World,
  { workload, spec }: Claimant,
  declared: Entry,
  id: string,
  node: string,
): Iterable<DomainEvent> {
  const row = world.get(volumes, id)?.row;
  const entry = asMigrated(declared, row);
  const { driver, sizeBytes, location, options } = entry;
  if (row === undefined) {
    yield events.VolumeBound.of(id, { node, driver, sizeBytes, tenant: spec.tenant ?? null });
    yield* beginEvents(world, id);
  } else {
    // Any other volume has pinned the instance to its own node, or is empty and begins anew.
    const followsInstance = (isShared(driver) && !isApplicationVolume(world, id)) || row.node === unbound;
    if (followsInstance && row.node !== node) yield events.VolumeMoved.of(id, { node });
  }
  yield* watchEvents(world, id, entry, node);
  // The driver and location of a volume that exists cannot change, so its key differs only if the mount options do.
  if (location !== undefined && (row === undefined || storageKey(row) !== storageKey(entry)))
    yield events.VolumeLocated.of(id, { location, ...(options !== undefined && { options }) });
  yield* sizeEvents(world, spec.template.kind, id, entry);
  if (isApplicationVolume(world, id)) return yield* sharingEvents(world, spec, entry, id, node);
  // A volume belongs to the workload in its id until it is adopted. So a new volume with another's name in `from` is adopted at once.
  if (workloadOfVolume(world, id) !== workload) yield events.VolumeAdopted.of(id, { workload });
}

/** The instance whose entries for these volumes name this storage. */
export function withVolumesOn({ workload, slot, spec }: Claimant, ids: readonly string[], storage: Storage): Claimant {
  const entries = spec.template.volumes.map((entry) =>
    ids.includes(volumeIdOf(workload, slot, entry)) ? withStorage(entry, storage) : entry,
  );
  return { workload, slot, spec: { ...spec, template: { ...spec.template, volumes: entries } } };
}

/** The instance's volumes whose storage the spec does not name: they have migrated, or are on a cloud disk. */
export const reboundOf = (world: World, { workload, slot, spec }: Claimant) =>
  spec.template.volumes.flatMap((entry) => {
    const volume = volumeIdOf(workload, slot, entry);
    const migrated = asMigrated(entry, world.get(volumes, volume)?.row);
    return migrated === entry && !isOnCloudDisk(entry.driver) ? [] : { volume, storage: storageOf(migrated) };
  });

/** The spec's entries, with the storage that migrations have given the instance's volumes. */
export const migratedEntries = (world: World, { workload, slot, spec }: Claimant): readonly Entry[] =>
  spec.template.volumes.map((entry) => asMigrated(entry, world.get(volumes, volumeIdOf(workload, slot, entry))?.row));

/** A workload's needs for one instance, without the drivers that its volumes have left. */
export function withoutFormerDrivers(world: World, claimant: Claimant, needs: readonly string[]): readonly string[] {
  const presentDrivers = new Set(migratedEntries(world, claimant).map(driverNeed));
  return needs.filter((need) => !need.startsWith("driver:") || presentDrivers.has(need));
}
