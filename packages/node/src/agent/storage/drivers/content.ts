/** Snapshots and restores: what every disk driver can do with a volume's content (docs/internals/storage.md). */
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { keptSnapshotPattern, snapshotNamePattern } from "@aether/core/internal/storage/job/limits";

export interface Disk {
  readonly type: "folder" | "device";
  readonly path: string;
}

export interface Snapshot {
  readonly name: string;
  /** When it was taken, by the node's clock. */
  readonly at: number;
}

/** Only for reading. A machine's disk is a device, or a folder with the file `disk.raw`. */
export interface OpenSnapshot extends Disk {
  close(): Promise<void>;
}

/** Runs `work` while no process of the instance can write. The signal ends the work when the pause is over. */
export type Hold = (work: (over?: AbortSignal) => Promise<void>) => Promise<void>;

export interface Room {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** Where a driver's volumes take their room from, at one moment. */
export interface Pool extends Room {
  /** For people, such as "the volume group data". */
  readonly name: string;
  /** No volume is promised this part, and no snapshot is taken while less is free. */
  readonly reserveBytes: number;
  /** What each volume's own data takes, without its snapshots, by id. Empty for folders, which only `du` can measure. */
  readonly usedBy: ReadonlyMap<string, number>;
  /** "ID@NAME" of the snapshots that have overflowed. */
  readonly lostSnapshots: readonly string[];
}

/** The limit leaves ten minutes at 100 MB/s, in which scheduled snapshots are removed and an operator hears of it. */
export const reserveOf = (totalBytes: number, share: number): number => Math.min(64 * 2 ** 30, Math.floor(totalBytes * share));

/** Run one step at a time for a volume. Each can be repeated after a crash. */
export interface VolumeContent {
  /** The room in the pool, for a driver whose volumes share one. Null: each copy is allocated in full when it is made. */
  poolRoom?(): Promise<Room | null>;
  /** Not for shared storage. */
  measurePool?(): Promise<Pool>;
  /** The state of one moment. A name that exists stays as it is. Only a driver that has to copy calls `hold`. */
  takeSnapshot(id: string, name: string, hold?: Hold): Promise<void>;
  /** The oldest first. */
  listSnapshots(id: string): Promise<readonly Snapshot[]>;
  /** One reader at a time. A driver that has to copy does so inside `hold`. */
  openSnapshot(id: string, name: string, hold?: Hold): Promise<OpenSnapshot>;
  /** The same for the data that this node set aside at that time. */
  openAside?(id: string, time: string, hold: Hold): Promise<OpenSnapshot>;
  /** Also succeeds for a snapshot that does not exist, or that a crash has left open. */
  deleteSnapshot(id: string, name: string): Promise<void>;
  /** Makes what `linkClone` needs of the snapshot, unless that is there. Only a driver that has to copy for it has this. */
  prepareBase?(id: string, name: string, hold: Hold): Promise<void>;
  /**
   * Makes the new volume `clone` without a copy: it shares the snapshot's blocks. It exists only once `meet` has resolved. Nothing that happens
   * to the snapshot or its volume afterwards changes the clone.
   */
  linkClone?(id: string, name: string, clone: string, meet: () => Promise<void>): Promise<void>;
  /** Like `replace`, with a snapshot's content. A driver whose copy may fill the pool makes it inside `hold`. */
  rollBack(id: string, name: string, hold?: Hold): Promise<void>;
  /** The most that `rollBack` takes of the pool. Only a driver that cannot make its copy while the instance runs tells it. */
  measureRollBack?(id: string, name: string, withNewSnapshot?: boolean): Promise<number>;
  /**
   * Inside `replace`, when the stage is filled: what the swap still takes of the pool, given the volume's present snapshots.
   * `withNewSnapshot`, here and above: one more snapshot is yet to be taken.
   */
  measureSwap?(id: string, withNewSnapshot?: boolean): Promise<number>;
  /** What it costs the pool, with the swap, to copy the present data into the stage. Only a driver whose swap copies files tells it. */
  measureStagedCopy?(id: string): Promise<number>;
  /** Rejects if something is mounted in the volume that keeps its data from being replaced. */
  refuseMounts?(id: string): Promise<void>;
  /** Renames the volume with its snapshots, if it is there. No task may run with it. */
  setAside(id: string, time: string): Promise<void>;
  /**
   * No task may run with the volume, which is made if it is not there. `fill` writes the new content into an empty stage of this type;
   * a driver without devices gives a folder. After a failure or crash the volume is wholly old or wholly new. All snapshots stay.
   */
  replace(id: string, sizeBytes: number, type: Disk["type"], fill: (stage: Disk) => Promise<void>): Promise<void>;
}

/** A copy must leave a tenth of the room, or this. */
export const copyReserveBytesMax = 2 ** 30;

/** Throws if `bytes` more would leave too little. Storage that cannot tell is not refused. */
export async function refuseOverfill(content: VolumeContent, bytes: number, what: string): Promise<void> {
  const pool = bytes <= 0 ? undefined : await content.measurePool?.().catch(() => undefined);
  if (pool === undefined) return;
  const spareBytes = Math.max(0, pool.freeBytes - Math.min(copyReserveBytesMax, pool.reserveBytes));
  if (bytes <= spareBytes) return;
  const sizes = `it needs ${bytesText(bytes)}, and ${bytesText(spareBytes)} are free`;
  throw new Error(`${pool.name} has no room for ${what}: ${sizes}; remove snapshots there, or add a disk`);
}

/** Valid as a file's name, on ZFS and on LVM. Replication names its own snapshots with an underscore. */
export const isSnapshotName = (name: string): boolean => /^[A-Za-z0-9][A-Za-z0-9.-]{0,62}$/.test(name);

export function checkedName(name: string): string {
  if (isSnapshotName(name)) return name;
  throw new Error(`${JSON.stringify(name)} cannot name a snapshot; use 1 to 63 letters, digits, dots and hyphens`);
}

// A driver knows a volume only by its id, which people do not. The job, instance or finding that shows a fault names the volume.
export const noSnapshot = (name: string): Error => new Error(`the volume has no snapshot ${name}`);
export const noAside = (time: string): Error => new Error(`the data that was set aside at ${time} is gone`);
export const noData = (): Error => new Error("the volume's data is missing");

export async function hasSnapshot(content: VolumeContent, id: string, name: string): Promise<boolean> {
  checkedName(name);
  return (await content.listSnapshots(id)).some((each) => each.name === name);
}

/** The names of the snapshots that a migration takes along, the oldest first. A backup's own, and what a restore has kept, stay behind. */
export async function listTravellingSnapshots(content: VolumeContent, id: string): Promise<readonly string[]> {
  const names = (await content.listSnapshots(id)).map(({ name }) => name);
  return names.filter((name) => snapshotNamePattern.test(name) && !keptSnapshotPattern.test(name));
}

export const oldestFirst = (snapshots: readonly Snapshot[]): readonly Snapshot[] => snapshots.toSorted((a, b) => a.at - b.at);

/** The timeout for programs that read or write a whole volume. */
export const slow = { timeout: 6 * 3_600_000 };

/** The present time, as the names of data that is set aside have it. */
export const timeText = (): string => new Date().toISOString().replaceAll(/[-:]/g, "");
