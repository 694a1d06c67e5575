/** Where a volume's data is kept, and which volume an entry of a template means. */
import type { Room } from "../bid/protocol.ts";
import { abilitiesOf, isMirrored, type DriverName, isOnCloudDisk } from "./drivers.ts";

export interface Storage {
  readonly driver: DriverName;
  /** A folder of the node, or SERVER:/EXPORT. */
  readonly location?: string;
  /** Of an NFS mount. */
  readonly options?: string;
}

/** An entry of a template's `volumes`. */
export interface VolumeUse {
  readonly name: string;
  /** NAME or NAME.SLOT: the beginning of the id, in place of the workload's name. */
  readonly from?: string;
  readonly readOnly?: true;
  /** The id of a standalone volume. */
  readonly volume?: string;
  /** It mounts a volume of the application, which all instances share. The leader sets `id` when it accepts the blueprint. */
  readonly ofApplication?: { readonly id?: string };
  /** The volume is attached to the machine, and in no spec (placement/disks.ts). */
  readonly plug?: Plug;
}

export interface Plug {
  /** On the machine's bridge for such disks. */
  readonly slot: number;
  /** The epoch of the order. The disk is opened with the later of this and its placement's. */
  readonly generation: number;
  readonly index: number;
}

/** It was made by `aether volume create`, and its id is its name. All other ids are NAME.SLOT.NAME. */
export const isStandalone = (id: string): boolean => !id.includes(".");

export const isPlugged = <V extends VolumeUse>(entry: V): entry is V & { readonly volume: string; readonly plug: Plug } =>
  entry.plug !== undefined;

/** Every node can reach it, so it moves with its instance. */
export const isShared = (driver: string): boolean => abilitiesOf(driver).reach === "shared";

/** A live migration does not copy it: both nodes open the same data. */
export const migratesInPlace = (driver: string): boolean => isShared(driver) || isMirrored(driver);

/** Whether its size counts as the node's reserved disk. */
export const isOnNodeDisk = ({ driver, location }: Storage): boolean =>
  !isShared(driver) && !isOnCloudDisk(driver) && location === undefined;

/** Its storage pool, unless it is shared, on a cloud disk or in the agent's data folder: "zfs", "lvm", or its location. */
export function storagePoolOf({ driver, location }: Storage): string | undefined {
  return isShared(driver) || isOnCloudDisk(driver) ? undefined : (abilitiesOf(driver).pool ?? location);
}

/** What so many bytes of a volume take of a node. */
export function roomFor(storage: Storage, bytes: number): Room {
  const pool = storagePoolOf(storage);
  return { diskBytes: isOnNodeDisk(storage) ? bytes : 0, ...(pool !== undefined && bytes > 0 && { pooled: { [pool]: bytes } }) };
}

/** The pool that its snapshots fill as the volume changes. "data" is the disk of the data folder. Other drivers copy a snapshot at once. */
export const snapshotPoolOf = (storage: Storage): string | undefined =>
  abilitiesOf(storage.driver).form === "folder" ? undefined : (storagePoolOf(storage) ?? "data");

/** "DRIVER LOCATION OPTIONS", as far as given. Neither has a space. */
export const storageKey = ({ driver, location, options }: Storage): string =>
  [driver, location, options].filter((word) => word !== undefined).join(" ");

/** The storage as a file would name it. No file names a cloud disk. */
export const asDeclared = (storage: Storage): Storage => (isOnCloudDisk(storage.driver) ? anyCloudDisk : storageOf(storage));
export const declaredKey = (storage: Storage): string => storageKey(asDeclared(storage));

/** What a bidder must have for this storage. A node mounts a cloud disk only after it has won. */
export const driverNeed = (storage: Storage): string => `driver:${declaredKey(storage)}`;

/** A cloud disk that is yet to be chosen. */
export const anyCloudDisk: Storage = { driver: "cloud" };
export const lacksDisk = ({ driver, location }: Storage): boolean => isOnCloudDisk(driver) && location === undefined;

/** What an entry means that names no driver. The cluster may put such a volume on a cloud disk. */
export const isDefaultStorage = (storage: Storage): boolean => isSamePlace(storage, { driver: "folder" });

export function parseStorageKey(key: string): Storage {
  const [driver, location, options] = key.split(" ") as [Storage["driver"], string?, string?];
  return { driver, ...(location !== undefined && { location }), ...(options !== undefined && { options }) };
}

/** Only these fields. */
export const storageOf = (storage: Storage): Storage => parseStorageKey(storageKey(storage));

/** Mount options may differ. */
export const isSamePlace = (a: Storage, b: Storage): boolean => a.driver === b.driver && a.location === b.location;

/** The entry with another driver, location and options. */
export const withStorage = <V extends Storage>({ location: _location, options: _options, ...entry }: V, storage: Storage): V =>
  ({ ...entry, ...storageOf(storage) }) as V;

export const volumeIdOf = (workload: string, slot: string, { name, from = workload, volume, ofApplication }: VolumeUse): string =>
  ofApplication?.id ?? volume ?? (from.includes(".") ? `${from}.${name}` : `${from}.${slot}.${name}`);

/** Stands for the slot in the id of a volume that was made for an application. No instance has it, since no node's name has an underscore. */
export const applicationSlot = "_app";

/** The ids of the application's volumes that the template mounts. */
export const applicationVolumeIds = ({ volumes }: { readonly volumes: readonly VolumeUse[] }): readonly string[] =>
  volumes.flatMap(({ ofApplication }) => ofApplication?.id ?? []);

/** Containers and machines have more. The record of a process's paths has room for so many. */
export const plainVolumesMax = 8;
/** The disks of a QEMU machine of the type q35. The volume for its firmware's state comes on top. */
export const machineDisksMax = 16;

/** Aether's own names in the top folder of a container's volume (docs/internals/storage.md). */
export const fillingNames = {
  draft: ".aether-draft",
  committed: ".aether-filled",
  replacing: ".aether-replacing",
  manifest: ".aether-seed",
} as const;

/** Whether every account may write to a folder of this mode. */
export const isWritableByAll = (mode = 0): boolean => (mode & 0o002) !== 0;

export const mountsApplicationVolume = ({ volumes }: { readonly volumes: readonly VolumeUse[] }): boolean =>
  volumes.some(({ ofApplication }) => ofApplication !== undefined);

/**
 * The stems (NAME.SLOT) with which the ids of the instance's own volumes can begin. Jobs on volumes are indexed by stem.
 * A standalone volume is its own stem.
 */
export const stemsOf = (workload: string, slot: string, entries: readonly VolumeUse[]): readonly string[] => [
  ...new Set(
    [workload, ...entries.flatMap((entry) => (isReader(entry) ? [] : (entry.from ?? [])))].map((name) => `${name}.${slot}`),
  ),
  ...entries.flatMap(({ volume }) => volume ?? []),
];

/** Only a workload with one instance can name a standalone volume. */
export const slotOf = (id: string): string => (isStandalone(id) ? "0" : id.slice(id.indexOf(".") + 1, id.lastIndexOf(".")));

/** It reads a volume that belongs to another workload. */
export const isReader = ({ from, readOnly }: VolumeUse): boolean => from !== undefined && readOnly === true;

/** The entry by which a workload owns this volume. */
export const entryFor = <V extends VolumeUse>(workload: string, entries: readonly V[], id: string): V | undefined =>
  entries.find((entry) => !isReader(entry) && volumeIdOf(workload, slotOf(id), entry) === id);
