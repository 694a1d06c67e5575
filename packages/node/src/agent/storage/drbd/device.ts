/** One volume's DRBD device on one node, as the follower needs it. The kernel is behind it, or the simulator's model. */
import type { CopyOrder, DrbdOrder, DrbdReport } from "@aether/core/internal/storage/drbd/order";
import type { Epoch } from "@aether/core/internal/kernel/view";

/** A connection that is configured, whether or not it is up. */
export interface Connection {
  /** Negative: it leads to none of the order's copies. */
  readonly slot: number;
  readonly isConnected: boolean;
  readonly isPeerPrimary: boolean;
  readonly isPeerUpToDate: boolean;
  readonly activity: "none" | "syncing" | "paused" | "verifying";
  readonly outOfSyncBytes: number;
}

export interface DeviceState {
  readonly isPrimary: boolean;
  /** `missing`: it has no disk attached. */
  readonly disk: DrbdReport["disk"];
  /** It has lost a peer, and holds all requests. */
  readonly isFrozen: boolean;
  readonly type: DrbdOrder["type"];
  readonly connections: readonly Connection[];
  /** The peers that DRBD 9 knows and does not dial. A freeze belongs to such a peer, and would end with it. */
  readonly idleSlots: readonly number[];
  /** Counts the changes of its connections' states. */
  readonly connectionChanges: number;
  /** Sums since the device was made. */
  readonly writes: { readonly count: number; readonly ms: number };
}

export interface Settings {
  readonly port: number;
  readonly own: Pick<CopyOrder, "address" | "slot">;
  readonly peers: readonly Pick<CopyOrder, "address" | "slot">[];
  readonly allowsTwoPrimaries: boolean;
  readonly bytesPerSecond: number;
}

export type Action =
  /** Makes the copy empty. With a `trial` it refuses data that this trial has not made. */
  | { readonly do: "prepare"; readonly sizeBytes: number; readonly type: "folder" | "device"; readonly trial: number | undefined }
  /** With a `trial` it leaves such data alone. */
  | { readonly do: "delete"; readonly trial: number | undefined }
  | { readonly do: "attach"; readonly slot: number }
  | { readonly do: "configure"; readonly settings: Settings }
  | { readonly do: "connect"; readonly slot: number; readonly settings: Settings }
  | { readonly do: "disconnect" | "forget" | "verify" | "pause-sync" | "resume-sync"; readonly slot: number }
  /** `isAlone`: without a peer's consent. `epoch`: of the promotion in the log, which a recovery may lose. */
  | { readonly do: "promote"; readonly isAlone: boolean; readonly epoch: Epoch | null }
  /** `resume` lets the held requests succeed without the peer. `fail` drops the connections and the disk, so that they fail. */
  | { readonly do: "resume" | "fail" | "demote" };

export interface Device {
  /** Null: it is not configured. */
  read(order: DrbdOrder | undefined): Promise<DeviceState | null>;
  /** Each can be repeated. Only `demote` may wait for a frozen device. */
  perform(action: Action): Promise<void>;
}
