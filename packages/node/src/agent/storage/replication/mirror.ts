/** How the data of one volume is copied and promoted. The replicator decides when. */
import type { MachineDisk } from "../../workloads/runtime/vm/disk-copy.ts";
import type { Together } from "./copy-set.ts";
import type { Writer } from "./pause.ts";
import type { Records } from "./records.ts";

export interface Source {
  readonly maxPauseMs: number;
  /** The task that runs with the volume now. */
  readonly writer: () => Writer | undefined;
  /** All such tasks, where there may be several. Default: the `writer`. */
  readonly writers?: () => readonly Writer[];
  /** Where QEMU has the volume, if that task is a machine under QEMU. */
  readonly machine?: () => MachineDisk | undefined;
  /** For one of several disks of a machine, or with `isOfFolders` for one of several folders. */
  readonly together?: Together;
  readonly isOfFolders?: boolean;
}

/** The replica's part in a copy of several disks. `marker` is the path of a file that is this set's own. */
export interface ReceivedSet {
  readonly marker: string;
  readonly together: Together;
}

export interface Mirror {
  /** The volume's folder, or where that would be. The epoch mark is beside it. */
  readonly place: string;
  hasData(): Promise<boolean>;
  /** Resolves when the replica has synced the state of a moment at least `afterMs` after the call. */
  send(records: Records, source: Source, signal: AbortSignal): Promise<{ readonly afterMs: number; readonly bytes: number }>;
  /** Until it resolves, the copy before stays whole. */
  receive(records: Records, signal: AbortSignal, set?: ReceivedSet): Promise<void>;
  /** Makes the copy the volume's data, once for the order of this index. `setAside` gives the promotion up, and keeps the copy. */
  promote(index: number, signal: AbortSignal): Promise<void>;
  /** Renames the data of a former primary. It is not deleted, because it may hold writes that nobody else has. */
  setAside(): Promise<void>;
  dropCopy(): Promise<void>;
  /** What was set aside, the oldest first, and the copy if there is one. */
  remains(): Promise<{ readonly aside: readonly string[]; readonly copy: readonly string[] }>;
}
