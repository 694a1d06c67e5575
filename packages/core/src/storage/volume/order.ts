import type { Epoch } from "../../kernel/view.ts";
import { isOnNodeDisk, type Storage } from "../../workloads/spec/storage.ts";
import type { DrbdOrder } from "../drbd/order.ts";
import { isMirrored } from "../../workloads/spec/drivers.ts";

/** A volume as a node's view has it, under "volume/ID". The node deletes data only on `deleted`, and then reports `{deleted: index}`. */
export interface VolumeOrder extends Storage {
  readonly wanted: "kept" | "deleted";
  /** The log index of the entry that gave the order. */
  readonly index: number;
  /** 0: it has no size, and so neither a limit nor a reservation. */
  readonly sizeBytes: number;
  /** The size of a plain folder is a limit only with this (workloads/capacity/volume-limit.ts). Level 9. */
  readonly isLimited?: true;
  /** It has data, so no start may make it again. */
  readonly used?: boolean;
  /** When it was made as a new volume. Data with an older epoch mark is an earlier volume's. Level 9. */
  readonly madeAt?: Epoch;
  /** The receipts of its placement are to say whether it holds only its image's files (workloads/placement/volume-watch.ts). Level 9. */
  readonly isWatched?: true;
  /** Of a standalone volume that has one. */
  readonly tenant?: string;
  /** The aborted migrations whose note `closed` on shared storage is void. */
  readonly reopened?: readonly string[];
  /** Which nodes hold a volume that is or was replicated. Former primaries and replicas get this too. */
  readonly holders?: Holders;
  /** Its synchronous copies. */
  readonly drbd?: DrbdOrder;
  /** The slot of its only DRBD copy, unless that is 0. */
  readonly drbdSlot?: number;
  /** It is an application's volume, so several tasks may have it. */
  readonly hasSeveralUsers?: true;
  /** For messages: `shop/uploads` or `shop/db.0.data`. A job's own volume has none. Level 9. */
  readonly fullName?: string;
  /** Null until a node has reported them. */
  readonly processPaths?: ProcessPaths | null;
}

/** Where the first process that had a volume saw it, and its own working folder. Every later process sees them there too. */
export interface ProcessPaths {
  readonly path: string;
  readonly folder: string;
}

export interface Holders {
  readonly primary: string;
  readonly replica: string | null;
  /** Earlier replicas may delete their copies. */
  readonly superseded: boolean;
  readonly promoting: boolean;
  /** The epoch of the last completed promotion. */
  readonly promoted: Epoch | null;
  /** The members accept the receipt `{promoted}`, by which a node reports a promotion that a recovery has lost. */
  readonly reclaims?: true;
  /** The replica is to report `lacksRoom`: whether it could not unpack its copy now. Level 9. */
  readonly asksForRoom?: true;
  /** The replica is a database's standby (../standby/order.ts): no copies come, and a promotion takes the standby's data. Level 9. */
  readonly hasStandby?: true;
  /**
   * Former primaries whose data holds nothing acknowledged that the primary lacks. Such a node sets nothing aside and reports no leftovers
   * once the data is gone. It may make the next standby of that data, and otherwise deletes it by `superseded`. Level 9.
   */
  readonly obsoleteOn?: readonly string[];
}

/** The first frame of a stream between a primary and its replica. `index` is that of the volume's order. */
export interface CopyOrder {
  readonly t: "volume-send" | "volume-receive";
  readonly volume: string;
  readonly index: number;
  readonly maxPauseMs: number;
  /** The volume is one of a machine's `size` disks, whose copies have this `id` and show one moment. */
  readonly set?: {
    readonly id: string;
    readonly size: number;
    /** They are the folders of processes or containers instead. */
    readonly isOfFolders?: true;
  };
}

/** Whether this node is its primary or its replica, and does not only keep leftovers. */
export const isHeldBy = ({ holders, drbd }: VolumeOrder, node: string): boolean =>
  drbd?.copies.some((copy) => copy.node === node) ??
  (holders === undefined || holders.primary === node || holders.replica === node);

/** Whether the node copies it at intervals, or has leftovers of it. A DRBD copy is live on a secondary too, and must never be set aside. */
export const needsReplicator = (order: VolumeOrder, node: string): boolean =>
  order.holders !== undefined && !(isMirrored(order.driver) && isHeldBy(order, node));

/** Whether its size counts against this node's disk. */
export const takesRoomOn = (order: VolumeOrder, node: string): boolean => isOnNodeDisk(order) && isHeldBy(order, node);
