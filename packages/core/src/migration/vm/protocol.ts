/**
 * What the two nodes of a live migration are told, and what they answer (docs/internals/workloads.md). Agents load this file, so
 * it holds no Schema.
 *
 * Invariant: at most one guest runs. A source that has begun to send memory starts no guest, and continues none that it has handed over,
 * until its view says `aborted`. A target runs its guest only when its view has the new placement. The log commits or aborts, never both.
 */
import type { Assignment } from "../../workloads/placement/assignment.ts";
import type { MachineRecord } from "../../workloads/placement/machine-record.ts";
import type { Storage } from "../../workloads/spec/storage.ts";

/** The view's things are "migration/ID". Both nodes get the same one, and each sends its own receipts for it. */
export const migrationNoun = "migration";

export interface MigrationLimits {
  /** QEMU's `downtime-limit`. The guest is slowed down until the rest of its memory can be sent within it. */
  readonly pauseMs: number;
  /** For disks and memory. Null: no cap. */
  readonly bytesPerSecond: number | null;
  /** Both nodes compute the checksum of the mirrored disks, and the commit needs them equal. */
  readonly verify?: true;
  /** The source closes its volumes instead of deleting them. A volume's migration of the same id then keeps them for so long. */
  readonly keepMs?: number;
}

/** A source that has come no closer to its end for so long reports `failed`. */
export const stalledMs = 150_000;

/**
 * | phase | the source | the target | ends when |
 * |---|---|---|---|
 * | `preparing` | may report `working` with `facts` | gets image and disks, starts QEMU paused, reports `prepared` | the target is prepared |
 * | `transferring` | mirrors, sends memory, reports `sent` | syncs its disks, reports `received` | the entry of `received` commits |
 * | `committed` | quits QEMU; after `keepsCopy`, drops its disks and releases | continues the guest, reports `released` | both have released |
 * | `aborted` | cancels, continues the guest, reports `released` | quits QEMU, drops its disks, reports `released` | both have released |
 *
 * `failed` from either node aborts, in the receipt's entry. The thing stays in a node's view until that node has released it.
 */
export const migrationPhases = ["preparing", "transferring", "committed", "aborted"] as const;
export type MigrationPhase = (typeof migrationPhases)[number];

export interface MigrationSide {
  readonly node: string;
  /** The `key` of its agent's row when the migration began. The stream's TLS is pinned to it. */
  readonly key: string;
  /** The source's ends in the entry that commits, and the target's is made in it. */
  readonly placement: string;
  /** The newest `facts` of this node's receipts, or null. */
  readonly facts: unknown;
}

export interface MigrationView {
  readonly phase: MigrationPhase;
  readonly source: MigrationSide;
  readonly target: MigrationSide;
  /** What the target will run. Its `index` rises at the commit. Null once the migration is committed or aborted. */
  readonly assignment: Assignment | null;
  readonly machine: MachineRecord;
  /**
   * The volumes on the source's own storage. The target makes them empty. They enter its view, and leave the source's, at the
   * commit. The node that must drop its disks deletes these too, unless its view gives it the volume.
   */
  readonly volumes: readonly (Storage & { readonly id: string })[];
  readonly limits: MigrationLimits;
  /**
   * It is committed, and the source must neither delete `volumes` nor release. The target has not confirmed the commit: it may be dead,
   * or delete its own copy after a recovery that has lost the entry.
   */
  readonly keepsCopy?: true;
}

/**
 * `sent`: the guest is stopped, the mirrors have ended, and all memory has left. `received`: QEMU has loaded everything, the mirrors
 * have ended well, and the disks are synced. A target
 * that has continued its guest and sees the migration open again, after a recovery, reports `resumed`.
 */
export const receiptStates = ["working", "prepared", "sent", "received", "resumed", "failed", "released"] as const;

export interface MigrationProgress {
  readonly stage: "disks" | "checksums" | "memory";
  /** Of this stage. What the guest changes is sent again, so `remainingBytes` can rise. */
  readonly totalBytes: number;
  readonly remainingBytes: number;
  readonly bytesPerSecond: number;
  /** How much auto-converge slows the guest down. */
  readonly throttlePercent: number;
}

/** Each is an entry in the log and counts against the agent's ration, which the commit needs: report progress every 2 s at most. */
export interface MigrationReceipt {
  readonly state: (typeof receiptStates)[number];
  /** Why it has failed, or what it waits for. At most 500 characters. */
  readonly why?: string;
  /** Whole numbers, from the source. */
  readonly progress?: MigrationProgress;
  /** JSON for the other node, such as addresses and a fingerprint. It is stored in the log, so it holds no key. */
  readonly facts?: unknown;
  /** With `verify`: the SHA-256 of the mirrored disks, as this node has read them. The target sends it with `received`. */
  readonly digest?: string;
  /** How long the guest stood still, as far as this node knows. */
  readonly pauseMs?: number;
  readonly route?: "direct" | "members";
}

export const factsBytesMax = 4_096;

/** The `digest` of a machine that has only shared disks, so that nothing was copied. */
export const noDisksDigest = "0".repeat(64);
