/**
 * What a workload may ask of volumes that exist, and what becomes of them when its instance wins a node
 * (docs/internals/storage/volumes.md). It is not in `storage`, a higher layer, because claims commit with the placement.
 * A volume's id is FROM.SLOT.NAME, where FROM is the workload's name unless the entry has `from`. With `from`, a workload reads another's
 * volume, or adopts it as its new writer.
 *
 * Invariants: a volume has one writer at a time, and stays with its tenant. A spec never shrinks it or changes its driver or location,
 * which would lose its data. It is not deleted while an instance reads it.
 */
import { featureLevelOf } from "../../cluster/cluster/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { exactSizeText } from "../../kernel/text/parse-amount.ts";
import type { World } from "../../kernel/world.ts";
import { templateOf } from "../placement/decide.ts";
import { whyNoDisks } from "../placement/disks.ts";
import { placements, type Placement } from "../placement/state.ts";
import { parentOf, restoreOf } from "../../storage/job/state.ts";
import * as events from "../../storage/volume/events.ts";
import { asMigrated, lacksOrigin, unbound, volumes, writerOf, type Volume } from "../../storage/volume/state.ts";
import { noReservation, plus, type Room } from "../bid/protocol.ts";
import { entryFor, isPlugged, isReader, isShared, roomFor, slotOf, storageKey, storageOf, volumeIdOf } from "../spec/storage.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import { hasLevel4Volumes, whyNotDrbd, whyNotShared } from "../spec/volume-rules.ts";
import { wantsInstances, workloads } from "../workload/state.ts";
import { workloadOfVolume } from "./volume-failover.ts";
import { openMoveOf } from "../../storage/migration/state.ts";

type Entry = Template["volumes"][number];

/** One instance of a workload. */
export interface Claimant {
  readonly workload: string;
  readonly slot: string;
  readonly spec: WorkloadSpec;
}

const tooOld = (what: string): Rejection =>
  reject("feature_level", `${what} need feature level 4, and this cluster is below it`, "see: aether cluster upgrade --help");

/** Why the spec cannot be declared, or null. */
export function volumesRefusal(world: World, workload: string, spec: WorkloadSpec): Rejection | null {
  const { tenant, template } = spec;
  for (const { id, row } of world.by(volumes, "user", workload)) {
    const why = template.volumes.some(({ volume }) => volume === id) ? "names it too" : whyNoDisks(spec, row.driver);
    if (row.attachedTo !== undefined && why !== null)
      return reject(
        "conflict",
        `${id} is attached to ${row.attachedTo}, and the new spec ${why}`,
        `first: aether volume detach ${id}`,
      );
  }
  if (hasLevel4Volumes(template) && featureLevelOf(world) < 4) return tooOld("these settings of volumes");
  for (const name of new Set([
    workload,
    ...template.volumes.map(({ from = workload, volume }) => volume ?? from.split(".", 1).join()),
  ])) {
    const other = world.get(workloads, name)?.row.spec;
    const named = world.by(volumes, "name", name);
    if ((other !== undefined && other.tenant !== tenant) || named.some(({ row }) => row.tenant !== (tenant ?? null)))
      return reject("conflict", `the name ${name} is taken`, "choose another");
    for (const volume of named) {
      const entry = template.volumes.find((each) => volumeIdOf(workload, slotOf(volume.id), each) === volume.id);
      const refusal = entry === undefined ? null : (changeRefusal(world, volume, entry) ?? migratedRefusal(volume, entry, spec));
      if (refusal !== null) return refusal;
    }
  }
  return null;
}

function changeRefusal(world: World, volume: Volume, entry: Entry): Rejection | null {
  const { id, row } = volume;
  const mismatch = storageMismatch(volume, entry);
  const place = entry.location === undefined ? "" : ` --location ${entry.location}`;
  const move = `first: aether volume migrate ${id} --driver ${entry.driver}${place}`;
  if (mismatch !== null) return reject("conflict", mismatch, isReader(entry) ? "name the same driver and location" : move);
  if (isReader(entry) || entry.sizeBytes === row.sizeBytes) return null;
  if (entry.sizeBytes < row.sizeBytes) {
    const keep = `keep size = "${exactSizeText(row.sizeBytes)}", and keep its name: a volume of another name starts empty`;
    return reject("conflict", `volume ${id} exists, and cannot shrink`, keep);
  }
  if (row.drbd !== undefined)
    return reject("conflict", `volume ${id} grows only while it has one copy`, `first: aether volume remove ${id} --copy NODE`);
  return featureLevelOf(world) < 4 ? tooOld("volumes that grow") : null;
}

/** The rules of specs have seen only the storage that the entry names. */
function migratedRefusal({ id, row }: Volume, entry: Entry, spec: WorkloadSpec): Rejection | null {
  if (asMigrated(entry, row) === entry || isReader(entry)) return null;
  const why =
    row.driver === "drbd"
      ? whyNotDrbd(spec, entry)
      : entry.replication !== undefined
        ? "a replica needs its driver in the file"
        : isShared(row.driver)
          ? whyNotShared(spec)
          : null;
  return why === null
    ? null
    : reject("conflict", `${id} has migrated to ${row.driver}: ${why}`, `write driver = "${row.driver}"`);
}

function storageMismatch({ id, row }: Volume, entry: Entry): string | null {
  const { driver, location } = asMigrated(entry, row);
  if (row.driver !== driver) return `${id} has the driver ${row.driver}, and the spec names another`;
  return row.location === location
    ? null
    : `${id} has ${row.location === undefined ? "no location" : `the location ${row.location}`}, which cannot change in the file`;
}

/** Why the instance cannot have this volume on any node now, or null. `leaving` is a placement that will have stopped by then. */
export function claimObstacle(world: World, { workload, slot, spec }: Claimant, entry: Entry, leaving?: string): string | null {
  const id = volumeIdOf(workload, slot, entry);
  const volume = world.get(volumes, id);
  if (volume !== undefined && volume.row.tenant !== (spec.tenant ?? null)) return `the id ${id} is taken`;
  if (volume?.row.wanted === "deleted") return `${id} is being deleted on ${volume.row.node}`;
  const standalone = entry.volume === undefined ? null : standaloneObstacle(world, spec, entry, volume, leaving);
  if (standalone !== null) return standalone;
  const move = openMoveOf(world, id);
  if (move !== undefined && (move.row.phase !== "copying" || move.row.mode !== "precopy" || isReader(entry)))
    return `${id} is being migrated by operation ${move.id}`;
  // A restore can bring back a spec from before the volume was made again.
  const mismatch = volume === undefined ? null : storageMismatch(volume, entry);
  if (mismatch !== null) return mismatch;
  if (volume?.row.drbd?.handover != null) return `${id} is moving to its copy on ${volume.row.drbd.handover.to}`;
  if (isReader(entry) && restoreOf(world, parentOf(id))?.row.volume === id) return `${id} is being restored`;
  if (isReader(entry)) return volume?.row.used === true ? null : `there is no volume ${id} to read yet`;
  if (volume === undefined || writerOf(volume) === workload) return null;
  const writer = writerOf(volume);
  const other = world.get(workloads, writer)?.row;
  if (other !== undefined && wantsInstances(other) && entryFor(writer, other.spec.template.volumes, id) !== undefined)
    return `${id} has one writer, which is ${writer}. To take it over: aether workload stop ${writer}`;
  const user = world.by(placements, "instance", `${writer}.${slot}`).find((each) => hasAttached(world, each, id));
  return user === undefined ? null : `${user.id} may still be writing to ${id}`;
}

function standaloneObstacle(
  world: World,
  spec: WorkloadSpec,
  entry: Entry,
  volume: Volume | undefined,
  leaving?: string,
): string | null {
  if (volume === undefined)
    return `there is no volume ${entry.volume}; to make it: aether volume create ${entry.volume} --size SIZE`;
  const { id, row } = volume;
  const holder = world.by(placements, "disk", id).find((each) => each.id !== leaving);
  const way = `To take it away: aether volume detach ${id}`;
  if (row.attachedTo !== undefined && !isPlugged(entry)) return `${id} is attached to ${row.attachedTo}. ${way}`;
  if (holder !== undefined) return `${holder.id} may still be writing to ${id}`;
  if (row.node === unbound && row.requestedNode != null) return `${id} waits for its node ${row.requestedNode}`;
  if (lacksOrigin(row)) return `${id} does not hold its snapshot's data; see: aether volume show ${id}`;
  // A restore of the log can bring back another spec.
  const why = isPlugged(entry) ? whyNoDisks(spec, row.driver) : null;
  return why === null ? null : `${id} is attached to it, and its workload ${why}. ${way}`;
}

function hasAttached(world: World, { row }: Placement, id: string): boolean {
  return (
    row.ended === null &&
    (templateOf(world, row)?.volumes ?? []).some((entry) => volumeIdOf(row.workload, row.slot, entry) === id)
  );
}

export const readersOf = (world: World, { id, row }: Volume): readonly Placement[] =>
  (row.readers ?? []).flatMap((name) => world.by(placements, "workload", name).filter((each) => hasAttached(world, each, id)));

/** Why these volumes cannot be deleted, or null. */
export function readerRefusal(world: World, doomed: readonly Volume[]): Rejection | null {
  for (const volume of doomed)
    for (const { id, row } of readersOf(world, volume))
      return reject("conflict", `${id} reads volume ${volume.id}`, `stop it first: aether workload stop ${row.workload}`);
  return null;
}

/** What its new and growing volumes add to the node's storage, or to the tenant's quota. */
export function volumeDemand(world: World, { workload, slot, spec }: Claimant, of: "node" | "tenant"): Room {
  let room = noReservation;
  for (const entry of spec.template.volumes) {
    if (isReader(entry)) continue;
    const row = world.get(volumes, volumeIdOf(workload, slot, entry))?.row;
    const bytes = Math.max(0, entry.sizeBytes - (of === "node" && row?.node === unbound ? 0 : (row?.sizeBytes ?? 0)));
    // A replica counts against the tenant's quota too.
    room = plus(room, of === "node" ? roomFor(asMigrated(entry, row), bytes) : { diskBytes: bytes * (row?.replica ? 2 : 1) });
  }
  return room;
}

/** The volumes that the instance would write to. */
export const claimedIds = ({ workload, slot, spec }: Claimant): readonly string[] =>
  spec.template.volumes.flatMap((entry) => (isReader(entry) ? [] : volumeIdOf(workload, slot, entry)));

/** The events that create, move, grow or adopt the instance's volumes. They go into the entry that places it on this node. */
export function* claimEvents(world: World, { workload, slot, spec }: Claimant, node: string): Iterable<DomainEvent> {
  for (const named of spec.template.volumes) {
    const id = volumeIdOf(workload, slot, named);
    const volume = world.get(volumes, id);
    const entry = asMigrated(named, volume?.row);
    const { driver, sizeBytes, location, options } = entry;
    if (isReader(entry)) {
      const names = new Set([workload, ...(volume === undefined ? [] : readersOf(world, volume).map(({ row }) => row.workload))]);
      if (volume?.row.readers?.includes(workload) !== true) yield events.VolumeReadersChanged.of(id, { readers: [...names] });
      continue;
    }
    const { row } = volume ?? {};
    if (row === undefined) yield events.VolumeBound.of(id, { node, driver, sizeBytes, tenant: spec.tenant ?? null });
    else if ((isShared(driver) || row.node === unbound) && row.node !== node) yield events.VolumeMoved.of(id, { node });
    if (location !== undefined && (row === undefined || storageKey(row) !== storageKey(entry)))
      yield events.VolumeLocated.of(id, { location, ...(options !== undefined && { options }) });
    if (row !== undefined && sizeBytes > row.sizeBytes && featureLevelOf(world) >= 4)
      yield events.VolumeGrown.of(id, { sizeBytes });
    if (workloadOfVolume(world, id) !== workload) yield events.VolumeAdopted.of(id, { workload });
  }
}

/** The instance's volumes that migrations have taken from the storage which the spec names. */
export const reboundOf = (world: World, { workload, slot, spec }: Claimant) =>
  spec.template.volumes.flatMap((entry) => {
    const volume = volumeIdOf(workload, slot, entry);
    const migrated = asMigrated(entry, world.get(volumes, volume)?.row);
    return migrated === entry ? [] : { volume, storage: storageOf(migrated) };
  });

/** The spec's entries, with the storage that migrations have given the instance's volumes. */
export const migratedEntries = (world: World, { workload, slot, spec }: Claimant): readonly Entry[] =>
  spec.template.volumes.map((entry) => asMigrated(entry, world.get(volumes, volumeIdOf(workload, slot, entry))?.row));

/** A workload's needs for one instance, without the drivers that its volumes have left. */
export function withoutFormerDrivers(world: World, claimant: Claimant, needs: readonly string[]): readonly string[] {
  const drivers = new Set(migratedEntries(world, claimant).map((entry) => `driver:${storageKey(entry)}`));
  return needs.filter((need) => !need.startsWith("driver:") || drivers.has(need));
}
