/** What the nodes of a DRBD volume are told, and what they answer (docs/internals/storage.md). Agents load this file. */

/**
 * `preparing`: its node makes it empty, and nobody connects to it. `outdated`: it may be behind, and catches up when it is connected.
 * `returning`: the primary waits for it again. `current`: it has every acknowledged write. `diverged`: it has writes of its own, and waits
 * for a person. `leaving`: its node deletes it.
 */
export const copyStates = ["preparing", "outdated", "returning", "current", "diverged", "leaving"] as const;
export type CopyState = (typeof copyStates)[number];

export const copiesMax = 3;

/** A volume's resource has this before its id. */
export const resourcePrefix = "aether-";

/** The primary acknowledges no write that such a copy lacks. */
export const isAwaited = ({ state }: Pick<CopyOrder, "state">): boolean => state === "current" || state === "returning";
export const mayConnect = (copy: Pick<CopyOrder, "state">): boolean => isAwaited(copy) || copy.state === "outdated";

export interface CopyOrder {
  readonly node: string;
  /** The IP address at which its node replicates. */
  readonly address: string;
  /** DRBD 9's node id. */
  readonly slot: number;
  readonly state: CopyState;
  /** The log index at which it got this state. */
  readonly since: number;
  /** The log index at which an upgrade added it, until that has verified and adopted it. Such a copy never becomes current. */
  readonly trial?: number;
  /** The log index of the order to compare it with the primary's. */
  readonly verification?: number;
}

/** The back-pressure on the first synchronisation of a copy. */
export interface SyncLimits {
  readonly bytesPerSecond: number;
  readonly maxLatencyMs: number;
}

/** A volume with one copy has none. */
export interface DrbdOrder {
  readonly port: number;
  /** Null until the primary has told it. */
  readonly type: "folder" | "device" | null;
  /** The primary's is among them. */
  readonly copies: readonly CopyOrder[];
  readonly limits: SyncLimits;
  /** The primary is to let go of the volume, for this node. `isChosen`: by a person, even if its copy is not current. */
  readonly handover: { readonly to: string; readonly isChosen: boolean } | null;
  /** The target of a live migration, which may open the volume too. */
  readonly secondPrimary: string | null;
  /** A person has chosen the primary's copy, so DRBD's own mark "Outdated" on it is void. */
  readonly isForced: boolean;
}

/** `usable`: DRBD calls it UpToDate or Consistent. */
export const diskStates = ["usable", "outdated", "inconsistent", "missing"] as const;
/** `in-sync`: connected, both disks UpToDate, and no block out of sync. `differs`: a verification has found such blocks. */
export const linkStates = ["in-sync", "syncing", "differs", "lost", "split-brain"] as const;

export interface LinkReport {
  readonly node: string;
  readonly state: (typeof linkStates)[number];
  readonly percent?: number;
  /** The copy's `verification` that has run to its end. */
  readonly verified?: number;
}

/** What a node has read from its kernel after it has seen the order with this index. */
export interface DrbdReport {
  readonly index: number;
  readonly isPrimary: boolean;
  /** The primary is frozen, or not promoted, until the order awaits no other copy. */
  readonly needsToBeAlone: boolean;
  readonly disk: (typeof diskStates)[number];
  readonly type: DrbdOrder["type"];
  readonly links: readonly LinkReport[];
  /** Why a step fails. */
  readonly fault: string | null;
}
