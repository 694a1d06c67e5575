/**
 * A volume: data of one instance. It outlives placements, and counts in the reserved disk space of each node that stores it. Its data is on
 * its primary (`node`), and may be copied to one replica. These two are its holders. A promotion makes the replica the primary.
 */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Epoch } from "../../kernel/view.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import { withFormerFullName } from "../../workloads/names/former-full-names.ts";
import type { VolumeEvent } from "./events.ts";
import { roomSums } from "../../workloads/bid/protocol.ts";
import {
  slotOf,
  isSamePlace,
  isShared,
  isStandalone,
  roomFor,
  storageOf,
  volumeIdOf,
  withStorage,
  type Storage,
  type VolumeUse,
  isDefaultStorage,
  lacksDisk,
} from "../../workloads/spec/storage.ts";
import type { DrbdEvent } from "../drbd/events.ts";
import { evolveDrbd, peersOf, withOneCopy, withOnly, withoutSlot } from "../drbd/state.ts";
import type { DrbdSet, VolumeRow } from "./row.ts";
import { isMirrored, isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { diskAtLocation } from "../cloud-disk/order.ts";
import { isInherited } from "../../cluster/cluster/state.ts";
import { placements, type Placement } from "../../workloads/placement/state.ts";
import { leftoversMax, leftoversWith, withReportedLeftovers } from "./evolve-leftovers.ts";
import { evolveWatch, isWatchEvent, withoutEmpty, withoutWatch } from "./evolve-watch.ts";

export type Volume = Stored<VolumeRow>;

type HolderEvent = Extract<
  VolumeEvent,
  { type: `Volume${"Replica" | "Standby" | "Cop" | "Promot" | "Leftovers" | "Reclaimed" | "Restored"}${string}` }
>;

type AttachmentEvent = Extract<VolumeEvent, { type: `Volume${"Attach" | "Detach" | "Delayed" | "Disowned"}${string}` }>;

type MigrationEvent = Extract<VolumeEvent, { type: `Volume${"Migrated" | "Rebound" | "Reopened" | "LeftByDrain"}` }>;

const formerlyMax = 16;
const reopenedMax = 16;

/** The `node` of a standalone volume that has none yet. */
export const unbound = "";

export const unreplicated = {
  replica: null,
  fault: null,
  superseded: false,
  promotion: null,
  promoted: null,
  leftovers: [],
} as const;

/** It is to hold a snapshot's data, and does not yet. */
export const lacksOrigin = ({ origin, used }: VolumeRow): boolean => origin?.blank === false && !used;

/** The workload that it belongs to. Of a standalone volume: the one that used it last, or "". */
export const writerOf = ({ id, row }: Pick<Volume, "id" | "row">): string =>
  row.workload ?? (isStandalone(id) ? "" : id.slice(0, id.indexOf(".")));

const holdersOf = ({ node, replica, drbd }: VolumeRow): readonly string[] =>
  drbd?.copies.map((copy) => copy.node) ?? (replica === null ? [node] : [node, replica.node]);
/** The nodes besides the primary that have a copy of a kept volume: its replica once that has been copied to, or else its DRBD peers. */
function nodesWithCopy(row: VolumeRow): readonly string[] {
  if (row.wanted !== "kept") return [];
  return row.replica?.copy ? [row.replica.node] : peersOf(row).map(({ node }) => node);
}
const drbdKeys = ({ port, copies, secondPrimary }: DrbdSet): readonly string[] => [
  "drbd",
  `drbd/port/${port}`,
  ...copies.map(({ node }) => `drbd/on/${node}`),
  ...(secondPrimary === null ? [] : ["drbd/two-primaries"]),
];
/** The nodes that have the volume in their view: its holders, and those that mount shared data or keep leftovers of local data. */
export const viewersOf = (row: VolumeRow): readonly string[] => [
  ...new Set([...holdersOf(row), ...(isShared(row.driver) ? mountingNodes(row) : row.leftovers.map(({ node }) => node))]),
];
/** Only the volume's own node deletes it. */
const mountingNodes = ({ wanted, mountedOn = [] }: VolumeRow): readonly string[] => (wanted === "kept" ? mountedOn : []);

/**
 * `workload` lacks the volumes that are not deleted with it: `user` has the standalone ones, and `shortName` those of an application.
 * `kept` has those whose data is on a node's own disks, and `onCloudDisk` those that outlive the node.
 */
export const volumes: Table<
  VolumeRow,
  | "workload"
  | "user"
  | "shortName"
  | "attached"
  | "is"
  | "name"
  | "node"
  | "view"
  | "kept"
  | "keptAs"
  | "keptFor"
  | "copied"
  | "disk"
  | "onCloudDisk"
  | "tenant"
> = {
  name: "volume",
  indexes: {
    workload: (row, id) => (isStandalone(id) || row.shortName !== undefined ? [] : [writerOf({ id, row })]),
    shortName: ({ shortName }) => (shortName === undefined ? [] : [shortName]),
    user: ({ workload }, id) => (isStandalone(id) && workload !== undefined ? [workload] : []),
    attached: ({ attachedTo }) => (attachedTo === undefined ? [] : [attachedTo]),
    is: ({ tenant, driver, drbd }, id) => [
      ...(isStandalone(id) ? ["standalone", `standalone/${tenant ?? ""}`] : []),
      ...(isMirrored(driver) ? ["driver/drbd"] : []),
      ...(drbd === undefined ? [] : drbdKeys(drbd)),
    ],
    name: (_row, id) => id.split(".", 1),
    node: holdersOf,
    view: viewersOf,
    kept: ({ node, wanted, driver }) => (wanted === "kept" && !isShared(driver) && !isOnCloudDisk(driver) ? [node] : []),
    onCloudDisk: ({ node, wanted, driver }) => (wanted === "kept" && isOnCloudDisk(driver) ? [node] : []),
    keptAs: ({ keptAs, shortName }) => (keptAs === undefined || shortName !== undefined ? [] : [keptAs]),
    keptFor: ({ keptFor }) => (keptFor === undefined ? [] : [keptFor]),
    copied: nodesWithCopy,
    disk: ({ driver, location }) => (isOnCloudDisk(driver) ? [diskAtLocation(location) ?? []].flat() : []),
    tenant: ({ tenant }) => (tenant === null ? [] : [tenant]),
  },
  sums: {
    node: (row) => roomSums(roomFor(row, row.sizeBytes)),
    tenant: (row) => ({ diskBytes: row.sizeBytes * holdersOf(row).length }),
  },
};

/** The volumes that exist for these entries of the instance's template. */
export const volumesOf = (
  world: World,
  workload: string,
  slot: string,
  named: readonly VolumeUse[],
): readonly Stored<VolumeRow>[] => named.flatMap((entry) => world.get(volumes, volumeIdOf(workload, slot, entry)) ?? []);

/**
 * Whether it stands for an image's `VOLUME`, and holds only the image's files (workloads/placement/volume-watch.ts). The rules of
 * placements, backups, alerts and stakes pass such a volume over.
 * A recovery may have lost the news of its first data, so a finding from before one is void.
 */
export function isKnownEmpty(world: World, row: VolumeRow): boolean {
  if (row.empty === undefined || row.wanted !== "kept" || isInherited(world, row.empty.index)) return false;
  return isDefaultStorage(row) && row.replica === null && (row.readers ?? row.shortName) === undefined;
}

/** Whether anything would be lost with it. */
export const hasData = (world: World, row: VolumeRow): boolean => row.used && row.wanted === "kept" && !isKnownEmpty(world, row);

/** The volumes on the node's own disk, without those that are known to be empty. */
export const listKeptVolumes = (world: World, node: string): readonly Volume[] =>
  world.by(volumes, "kept", node).filter(({ row }) => !isKnownEmpty(world, row));

/** The placements of its instance that have not ended. */
export const listLiveWriters = (world: World, volume: Pick<Volume, "id" | "row">): readonly Placement[] =>
  world.by(placements, "instance", `${writerOf(volume)}.${slotOf(volume.id)}`).filter(({ row }) => row.ended === null);

/** The volumes that only this node can reach. Those with synchronous copies leave a node by a handover instead (drbd/review.ts). */
export const listTiedVolumes = (world: World, node: string): readonly Volume[] =>
  [...listKeptVolumes(world, node), ...world.by(volumes, "onCloudDisk", node)].filter(({ row }) => row.drbd === undefined);

/** The entry with the storage that its volume has now, if it names one that a migration has left, or leaves a cloud disk to the cluster. */
export function asMigrated<V extends Storage>(entry: V, row: VolumeRow | undefined): V {
  if (row === undefined || isSamePlace(row, entry)) return entry;
  const fitsAnyDisk = lacksDisk(entry) || isDefaultStorage(entry);
  const isNamed = (storage: Storage): boolean => isSamePlace(storage, entry) || (fitsAnyDisk && isOnCloudDisk(storage.driver));
  return isNamed(row) || row.formerly?.some(isNamed) === true ? withStorage(entry, row) : entry;
}

export function evolveVolume(row: VolumeRow | undefined, event: VolumeEvent, context: EventContext): VolumeRow | undefined {
  const next = applyEvent(row, event, context);
  if (next?.lost === undefined) return next;
  // A loss ends when another node's data takes over, a restore fills the volume, it begins anew, or an instance has found its data after all.
  const { lost: _lost, ...found } = next;
  return next.node !== row?.node || ["VolumeRestored", "VolumeRenewed", "VolumeUsed"].includes(event.type) ? found : next;
}

function applyEvent(row: VolumeRow | undefined, event: VolumeEvent, context: EventContext): VolumeRow | undefined {
  const { index } = context;
  if (event.type === "VolumeBound") {
    const { node, driver, sizeBytes, tenant } = event;
    return { node, driver, sizeBytes, tenant, used: false, wanted: "kept", index, ...unreplicated };
  }
  if (event.type === "VolumeCreated") {
    const { type: _type, v: _v, id: _id, ...asked } = event;
    return { ...asked, node: unbound, used: false, wanted: "kept", index, created: index, ...unreplicated };
  }
  if (row === undefined) throw new Error(`${event.type} of volume ${event.id}, which does not exist`);
  if (isDrbdEvent(event)) return evolveDrbd(row, event, context);
  if (isWatchEvent(event)) return evolveWatch(row, event, context);
  switch (event.type) {
    case "VolumeBegun":
      return { ...row, madeAt: { generation: event.generation, index }, begunAt: context.at };
    case "VolumeDated":
      return withBegunAt(row, event.begunAt);
    case "VolumeUsed":
      return { ...row, used: true };
    case "VolumeLost":
      return { ...row, lost: { index, at: context.at } };
    case "VolumePathsRecorded":
      return { ...row, processPaths: { path: event.path, folder: event.folder } };
    case "VolumeDeletionOrdered":
      return { ...row, wanted: "deleted", index, promotion: null };
    case "VolumeMoved":
      return { ...row, node: event.node };
    case "VolumeMigrated":
    case "VolumeRebound":
    case "VolumeReopened":
    case "VolumeLeftByDrain":
      return evolveMigration(row, event, context);
    case "VolumeLocated":
      return withLocation(row, event.location, event.options);
    case "VolumeGrown":
      return withSizes(row, event.sizeBytes, row.growingTo);
    case "VolumeLimited":
      return { ...row, isLimited: true };
    case "VolumeGrowOrdered":
      return withSizes(withoutDelay(row), row.sizeBytes, event.sizeBytes);
    case "VolumeOriginSet":
      return { ...row, origin: { volume: event.volume, snapshot: event.snapshot, blank: event.blank } };
    case "VolumeAdopted":
      return { ...row, workload: event.workload };
    case "VolumeKeptFor":
      return withKeptFor(row, event.application, event.shortName);
    case "VolumeOwnerRenamed":
      return withOwnerNames(row, event.from, event.to);
    case "VolumeRenamed":
      return withFormerFullName(row, event.formerName, event.until ?? context.at);
    case "VolumeNamed":
      return { ...row, keptFor: event.application, shortName: event.shortName, named: index };
    case "VolumeMountsChanged":
      return { ...row, mountedOn: event.nodes };
    case "VolumeReadersChanged":
      return { ...row, readers: event.readers };
    case "VolumeAttachOrdered":
    case "VolumeAttachRefused":
    case "VolumeDetachOrdered":
    case "VolumeDelayed":
    case "VolumeDisowned":
      return evolveAttachment(row, event);
    case "VolumeDeleted":
    case "VolumeReleased":
      return undefined;
    default:
      return evolveHolders(row, event, context);
  }
}

function evolveMigration(row: VolumeRow, event: MigrationEvent, { index }: EventContext): VolumeRow {
  switch (event.type) {
    case "VolumeMigrated":
      return {
        ...withoutSlot(withNewDataOn(withoutEmpty(row), event.node)),
        node: event.node,
        index,
        used: true,
        replica: copiedFrom(row.replica, event.incarnation),
      };
    case "VolumeRebound": {
      const formerly = [...(row.formerly ?? []), storageOf(row)].filter((each) => !isSamePlace(each, event.storage));
      return { ...withStorage(withoutSlot(row), event.storage), formerly: formerly.slice(-formerlyMax) };
    }
    case "VolumeReopened":
      return { ...row, reopened: [...(row.reopened ?? []), event.migration].slice(-reopenedMax) };
    case "VolumeLeftByDrain":
      return { ...row, leftByDrain: { order: event.order, why: event.why } };
  }
}

/** What the node has from now on is not obsolete. */
function withNewDataOn(row: VolumeRow, node: string): VolumeRow {
  const { promoted } = row;
  if (promoted?.obsoleteOn === undefined) return row;
  return { ...row, promoted: { ...promoted, obsoleteOn: promoted.obsoleteOn.filter((other) => other !== node) } };
}

const withBegunAt = ({ begunAt: _before, ...row }: VolumeRow, begunAt: number | null): VolumeRow =>
  begunAt === null ? row : { ...row, begunAt };

const withLocation = ({ options: _before, ...row }: VolumeRow, location: string, options: string | undefined): VolumeRow => ({
  ...row,
  location,
  ...(options !== undefined && { options }),
});

const withoutDelay = ({ delay: _delay, ...row }: VolumeRow): VolumeRow => row;

const withSizes = ({ growingTo: _growingTo, ...row }: VolumeRow, sizeBytes: number, growingTo = 0): VolumeRow => ({
  ...row,
  sizeBytes,
  ...(growingTo > sizeBytes && { growingTo }),
});

function withKeptFor({ keptAs: _keptAs, ...row }: VolumeRow, application: string | null, keptAs: string | undefined): VolumeRow {
  const { keptFor: _keptFor, shortName: _shortName, named: _named, mountedOn: _mountedOn, ...released } = row;
  return application === null ? released : { ...row, keptFor: application, ...(keptAs !== undefined && { keptAs }) };
}

export const ownerNamesMax = 9;

function withOwnerNames(row: VolumeRow, from: string, to: string): VolumeRow {
  // A list without the present name is that of an earlier owner.
  const earlier = row.ownerNames?.includes(from) === true ? row.ownerNames.filter((name) => name !== from && name !== to) : [];
  return { ...row, ownerNames: [...earlier, from, to].slice(-ownerNamesMax) };
}

const isDrbdEvent = (event: VolumeEvent): event is DrbdEvent => event.type.startsWith("Drbd");

function evolveAttachment({ delay: _delay, ...row }: VolumeRow, event: AttachmentEvent): VolumeRow {
  if (event.type === "VolumeDelayed") return event.why === null ? row : { ...row, delay: event.why };
  const { attachedTo: _attachedTo, refusal: _refusal, ...detached } = row;
  if (event.type === "VolumeAttachRefused") return { ...detached, refusal: event.why };
  if (event.type === "VolumeAttachOrdered")
    return { ...detached, attachedTo: event.instance, workload: event.instance.slice(0, event.instance.indexOf(".")) };
  const { workload: _workload, ...disowned } = detached;
  return event.type === "VolumeDisowned" ? disowned : detached;
}

const copiedFrom = (replica: VolumeRow["replica"], source: number | undefined): VolumeRow["replica"] =>
  replica?.copy && source !== undefined ? { ...replica, copy: { ...replica.copy, source } } : replica;

function evolveHolders(row: VolumeRow, event: HolderEvent, context: EventContext): VolumeRow {
  const { replica } = row;
  const { index, at } = context;
  switch (event.type) {
    case "VolumeReplicaAssigned":
      return {
        ...row,
        index,
        fault: null,
        replica: { node: event.node, incarnation: event.incarnation, copy: null, unpackFault: null },
      };
    case "VolumeReplicaDropped":
      if (replica === null || row.wanted === "deleted") return { ...row, replica: null };
      return {
        ...row,
        index,
        replica: null,
        fault: null,
        superseded: event.unwanted,
        leftovers: leftoversWith(row, replica.node, null),
      };
    case "VolumeStandbyBegun":
      return { ...row, index, replica: replica && { ...replica, copy: null, unpackFault: null, standbySince: index } };
    case "VolumePromotedWithoutLoss":
      return { ...row, promoted: row.promoted && { ...row.promoted, obsoleteOn: event.obsoleteOn } };
    case "VolumeCopied": {
      const copy = { asOf: event.asOf, bytes: event.bytes, source: event.source };
      return { ...row, fault: null, superseded: true, replica: replica && { ...replica, copy, unpackFault: null } };
    }
    case "VolumeCopyFailed":
      return { ...row, fault: event.fault };
    case "VolumePromotionOrdered":
      return {
        ...row,
        index,
        promotion: { epoch: { generation: event.generation, index }, from: row.node, at, lossMs: event.lossMs },
      };
    case "VolumeReplicaRoomReported":
      return { ...row, replica: replica && { ...replica, lacksRoom: event.lacksRoom } };
    case "VolumePromotionPrepared":
      return { ...row, replica: replica && { ...replica, preparedFor: row.promotion?.epoch.index ?? 0 } };
    case "VolumePromoted":
      return {
        ...withoutWatch(row),
        ...unreplicated,
        index,
        node: replica?.node ?? row.node,
        promoted: row.promotion,
        leftovers: leftoversWith(row, row.node, null),
        ...(event.isFailover === true && { failedOverFrom: [...new Set(row.failedOverFrom).add(row.node)].slice(-leftoversMax) }),
      };
    case "VolumePromotionAbandoned":
      return { ...row, index, promotion: null, replica: replica && { ...replica, unpackFault: event.fault } };
    case "VolumeLeftoversReported":
      return withReportedLeftovers(row, event.node, event.folders);
    case "VolumeRestored":
      return {
        ...restoredOn(withOneCopy(withNewDataOn(withoutWatch(row), event.node)), event.node),
        index,
        used: true,
        wanted: "kept",
      };
    case "VolumeReclaimed":
      return reclaimed(withoutEmpty(row), event, context);
    default:
      throw foreignEvent("volume", event);
  }
}

/**
 * If the restore is on another node, the former one sets its data aside, as after a promotion. `promoted` is kept, or that node's record
 * of the earlier promotion would look like one that a recovery has lost.
 */
const restoredOn = (row: VolumeRow, node: string): VolumeRow =>
  row.node === node || row.node === unbound || isShared(row.driver)
    ? { ...row, node }
    : { ...row, node, leftovers: leftoversWith(row, row.node, null) };

/** Makes `node` the primary, after a promotion that a recovery has lost. The other holder sets its data aside. */
function reclaimed(row: VolumeRow, { node, epoch }: { node: string; epoch: Epoch }, { index, at }: EventContext): VolumeRow {
  const from = holdersOf(row).find((holder) => holder !== node);
  const promoted = { epoch, from: from ?? node, at, lossMs: null };
  // DRBD finds out by itself whether the other copies are only behind.
  if (row.drbd?.copies.some((copy) => copy.node === node) === true)
    return { ...row, index, node, promoted, drbd: withOnly(row.drbd, node, "outdated", index) };
  const leftovers = from === undefined ? row.leftovers : leftoversWith(row, from, null);
  return { ...withOneCopy(row), ...unreplicated, index, node, leftovers, promoted };
}

type Names = Pick<VolumeRow, "keptFor" | "shortName" | "tenant">;

/** The id of another volume with these names. */
export function findNamesake(world: World, id: string, { keptFor, shortName, tenant }: Names): string | undefined {
  if (shortName === undefined) return undefined;
  const others = world.by(volumes, "shortName", shortName).filter((other) => other.id !== id && other.row.wanted === "kept");
  return others.find(({ row }) => row.keptFor === keptFor && row.tenant === tenant)?.id;
}
