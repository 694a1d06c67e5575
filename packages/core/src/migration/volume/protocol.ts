/**
 * What the nodes of a volume's migration are told, and what they answer (docs/internals/storage.md). Agents load this
 * file, so it holds no Schema. One node is both source and target when only the driver changes.
 *
 * Invariant: a volume is bound to a copy only when both sides have sealed their data, and have computed the same checksum. A sealed
 * source takes no writer until the log has aborted, and a sealed target takes no further byte.
 */
import type { Epoch } from "../../kernel/view.ts";
import type { Storage } from "../../workloads/spec/storage.ts";
import { isImage } from "../../workloads/spec/drivers.ts";

export const volumeMigrationNoun = "volume-migration";

/**
 * `precopy`: the instance runs until most is copied. `mirror`: a running machine's QEMU copies its disk, and switches to the copy. `live`: the
 * machine's live migration takes the volumes along, and the row begins when that is over, as `verified`.
 */
export const moveModes = ["cold", "precopy", "mirror", "live"] as const;
export type MoveMode = (typeof moveModes)[number];

/**
 * | phase | the source | the target | ends when |
 * |---|---|---|---|
 * | `copying` | copies while the instance runs, reports `copied` | listens, reports `prepared` | the source has copied |
 * | `stopping` | | | no placement has the volumes |
 * | `sealing` | copies the rest, reports `sealed` | syncs, reports `sealed` | both have, in that receipt's entry |
 * | `committed` | reads all again, reports `verified` | reports `adopted`, reads all again, reports `verified` | both have |
 * | `verified` | keeps its copy | reports `released` | the time to keep it is over |
 * | `disputed` | keeps its copy | | a person says so |
 * | `discarding` | deletes its copy, reports `released` | reports `released` | |
 * | `aborted` | takes writers again, reports `released` | deletes its copy, reports `released` | |
 */
export const movePhases = [
  "copying",
  "stopping",
  "sealing",
  "committed",
  "verified",
  "disputed",
  "discarding",
  "aborted",
] as const;
export type MovePhase = (typeof movePhases)[number];

export const isUndecided = (phase: MovePhase): boolean => phase === "copying" || phase === "stopping" || phase === "sealing";

export const moveRoles = ["source", "target"] as const;
export type MoveRole = (typeof moveRoles)[number];

export interface VolumeMove {
  readonly id: string;
  readonly from: Storage;
  readonly to: Storage;
  readonly sizeBytes: number;
  readonly isLimited?: true;
  readonly tenant: string | null;
  /** It is a machine's, so a file `disk.raw` in a folder may become a device. */
  readonly isMachine: boolean;
}

type Change = Pick<VolumeMove, "from" | "to">;

/** A qcow2 image that stays one is copied as a file, with all snapshots in it. */
export const keepsImage = ({ from, to }: Change): boolean => isImage(from.driver) && isImage(to.driver);

export const convertsImage = ({ from, to }: Change): boolean => isImage(from.driver) !== isImage(to.driver);

/** On one node both drivers use the same folder, so the image and the raw disk lie side by side. */
export const convertsInFolder = (change: Change): boolean =>
  convertsImage(change) &&
  [change.from.driver, change.to.driver].includes("folder") &&
  change.from.location === change.to.location;

export interface MoveEndpoint {
  readonly host: string;
  /** 0: the target takes no direct connections. */
  readonly port: number;
}

export interface VolumeMigrationView {
  readonly phase: MovePhase;
  readonly mode: MoveMode;
  /** `key` is that of the agent's row when the migration began. The stream's TLS is pinned to it. */
  readonly source: { readonly node: string; readonly key: string };
  readonly target: { readonly node: string; readonly key: string; readonly endpoint: MoveEndpoint | null };
  /** The sides that have not released it. */
  readonly roles: readonly MoveRole[];
  readonly volumes: readonly VolumeMove[];
  readonly bytesPerSecond: number | null;
  readonly commit: { readonly epoch: Epoch; readonly digest: string } | null;
}

export const moveStates = ["working", "prepared", "copied", "sealed", "adopted", "verified", "failed", "released"] as const;

export interface MoveProgress {
  readonly stage: "copy" | "checksums";
  /** From 1. Each pass sends what has changed since the one before. */
  readonly pass: number;
  readonly totalBytes: number;
  readonly remainingBytes: number;
  readonly bytesPerSecond: number;
}

export interface SideReceipt {
  readonly state: (typeof moveStates)[number];
  /** Why it has failed, or what it waits for. At most 500 characters. */
  readonly why?: string;
  /** With `sealed` and `verified`: the SHA-256 of all the volumes, as this side has read them. */
  readonly digest?: string;
  readonly progress?: MoveProgress;
  readonly endpoint?: MoveEndpoint;
}

export type VolumeMigrationReceipt = { readonly [role in MoveRole]?: SideReceipt };
