/** A volume's row. state.ts evolves it, and ../drbd/state.ts the list of its DRBD copies. */
import type { Epoch, Stamp } from "../../kernel/view.ts";
import type { Binding, Copy, Origin } from "./events.ts";
import type { ProcessPaths, VolumeOrder } from "./order.ts";
import type { Storage } from "../../workloads/spec/storage.ts";
import type { CopyOrder, DrbdOrder, DrbdReport } from "../drbd/order.ts";

export interface VolumeRow
  extends
    Binding,
    Pick<VolumeOrder, "wanted" | "index" | "location" | "options" | "reopened" | "madeAt" | "isLimited" | "isWatched"> {
  /** When it began empty, unless a backup has been restored into it since. Level 9. */
  readonly begunAt?: number;
  /** The workload that writes to it. Default: the first part of the volume's id. */
  readonly workload?: string;
  /** The application whose volume it is, or that had it when its service was removed. */
  readonly keptFor?: string;
  /** The name that the service had there, if that was not its id. */
  readonly keptAs?: string;
  /** The names between which one application was renamed while it had the volume. */
  readonly ownerNames?: readonly string[];
  /** The full names that it had before renames, the oldest first. */
  readonly formerFullNames?: readonly { readonly name: string; readonly until: number }[];
  /** Only of an application's volume: its name there, and the log index at which it got that. */
  readonly shortName?: string;
  readonly named?: number;
  /** Of an application's volume on shared storage: the nodes that may have users. */
  readonly mountedOn?: readonly string[];
  /** These seven are of a standalone volume, whose `node` is `unbound` at first. `created` is a log index. */
  readonly created?: number;
  readonly requestedNode?: string | null;
  /** The instance that is to have it as a disk. */
  readonly attachedTo?: string;
  readonly delay?: string;
  /** Why the last order to attach it was refused. */
  readonly refusal?: string;
  /** The snapshot that it was made from. */
  readonly origin?: Origin & { readonly blank: boolean };
  /** The size that it is to get. */
  readonly growingTo?: number;
  /** The other workloads that mount it read-only. */
  readonly readers?: readonly string[];
  /** Where it was before migrations, the oldest first. A spec that names one of these means the volume where it is now. */
  readonly formerly?: readonly Storage[];
  /** The last drain that could not move it. `order` is the agent's `volumeMoves`. */
  readonly leftByDrain?: { readonly order: number; readonly why: string };
  /** An instance has run with it. From then on a node that lacks its data does not make it again. */
  readonly used: boolean;
  /** The entry that recorded the deletion of its node's machine, until it has data again. Level 9. Ask loss.ts, which knows cloud disks too. */
  readonly lost?: { readonly index: number; readonly at: number };
  /** The entry that found a watched volume empty, and the incarnation of its node's agent. Level 9. Ask `isKnownEmpty`. */
  readonly empty?: { readonly index: number; readonly incarnation: number };
  /** The part of `failedOverFrom` that it has left as an empty volume, until each reports whether it was. Level 9. */
  readonly leftEmptyOn?: readonly string[];
  readonly processPaths?: ProcessPaths;
  readonly replica: {
    readonly node: string;
    readonly incarnation: number;
    readonly copy: Copy | null;
    readonly unpackFault: string | null;
    /** It is a database's standby, which the entry with this index began. Level 9. */
    readonly standbySince?: number;
    /** Its node could not unpack it now. */
    readonly lacksRoom?: boolean;
    /** The epoch's index of the promotion for which its node has unpacked it. */
    readonly preparedFor?: number;
  } | null;
  /** Its synchronous copies, if it has more than one. */
  readonly drbd?: DrbdSet;
  /** The slot of its only DRBD copy, unless that is 0. DRBD 9 cannot change it while the volume is in use. */
  readonly drbdSlot?: number;
  /** The nodes that have left with a synchronous copy, until another is adopted or a person does without. */
  readonly lostCopies?: readonly string[];
  /** Why the last copy failed, or why there is no replica. */
  readonly fault: string | null;
  /** The copies of earlier replicas are not needed. */
  readonly superseded: boolean;
  /** The promotion under way, and the last one that was completed. */
  readonly promotion: Promotion | null;
  readonly promoted: Promotion | null;
  /** Data that former primaries and replicas have set aside. `folders` is null until the node has learnt that it lost its role. */
  readonly leftovers: readonly { readonly node: string; readonly folders: readonly string[] | null }[];
  /** The nodes that a failover has left with the last writes, until each reports that it has nothing set aside. */
  readonly failedOverFrom?: readonly string[];
}

interface Promotion {
  readonly epoch: Epoch;
  readonly from: string;
  readonly at: number;
  /** The most time whose writes it may have lost. Null: a recovery has lost the record of it. */
  readonly lossMs: number | null;
  /** The former primaries whose data holds nothing acknowledged that the volume lacks. Level 9. */
  readonly obsoleteOn?: readonly string[];
}

export interface DrbdCopy extends CopyOrder {
  /** Of its node's agent. Another host of that name does not have the data. */
  readonly incarnation: number;
  readonly report: { readonly stamp: Stamp; readonly state: DrbdReport } | null;
}

export interface DrbdSet extends DrbdOrder {
  readonly copies: readonly DrbdCopy[];
}
