/** What a change puts at stake, as plans and the API give it. This file loads no schema, so the dashboard can import it. */

/**
 * `deleted`: its data is destroyed. `unused`: it keeps its data, but nothing mounts it any more. `empty`: it does not exist yet, and an
 * instance will start on it without data. `handed-over`: another application or workload gets its data. `left-behind`: its node leaves the
 * cluster, and nothing erases that disk. `emptied`: its data is replaced with none, and kept for a day. `loses-backups`: the
 * retention rules delete its backups sooner than they would have.
 */
export const volumeEffects = ["deleted", "unused", "handed-over", "empty", "left-behind", "emptied", "loses-backups"] as const;
export type VolumeEffect = (typeof volumeEffects)[number];

export interface VolumeAtStake {
  readonly volume: string;
  /** Such as `shop/db.0.data`. Absent for a volume of no application, whose name is its id. */
  readonly fullName?: string;
  readonly effect: VolumeEffect;
  /** The change is refused unless its consent names this volume. */
  readonly needsConsent: boolean;
  /** Null for a volume that has no node yet. */
  readonly node: string | null;
  readonly sizeBytes: number;
  /** Null where it is not known. */
  readonly usedBytes: number | null;
  readonly lastBackupAt: number | null;
  /** "application shop" or "workload db". Null: it has none, or the cluster has no record of it. */
  readonly owner: string | null;
  /** Of `handed-over`. */
  readonly newOwner?: string;
  /** Of `empty`: the volume that has the data. It is that of the name before a rename, or that of instance 0. */
  readonly insteadOf?: string;
  /** The full name of `insteadOf`. */
  readonly insteadOfName?: string;
  /** Of `empty`, if it gets a cloud disk: the least size of that disk, which it may share. */
  readonly cloudDiskGiB?: number;
  /** Of `empty` and `unused`, where a service or an application seems to have another name: what the file should say. */
  readonly renameHint?: string;
  /** Of a disk that is given up: the other nodes that have a copy. An asynchronous copy lacks the newest writes. */
  readonly copiesOn?: readonly string[];
  /** Of a disk that is given up: the volume goes on elsewhere, and only the data that a failover has left on `node` is deleted. */
  readonly isSetAside?: boolean;
  /** With `isSetAside`: the volume was empty when `node` last reported, so there may be no such data. */
  readonly isUnreported?: boolean;
  /** Of `loses-backups`: why, and the backups that it has now. */
  readonly backups?: { readonly reason: string; readonly count: number; readonly oldestAt: number };
}

/** A service or workload that stops, or one that goes on and loses `routes`. */
export interface ServingAtStake {
  readonly name: string;
  readonly stops: boolean;
  readonly routes: readonly string[];
}

export interface Stakes {
  readonly volumes: readonly VolumeAtStake[];
  readonly serving: readonly ServingAtStake[];
}

export const noStakes: Stakes = { volumes: [], serving: [] };

export const nameOfStake = ({ volume, fullName }: VolumeAtStake): string => fullName ?? volume;

export const hasStakes = ({ volumes, serving }: Stakes): boolean => volumes.length + serving.length > 0;

/** Those of several commands that are sent one after another. */
export const joinStakes = (all: readonly Stakes[]): Stakes => ({
  volumes: all.flatMap(({ volumes }) => volumes),
  serving: all.flatMap(({ serving }) => serving),
});

export const withoutSetAside = (stakes: Stakes): Stakes => ({
  ...stakes,
  volumes: stakes.volumes.filter(({ isSetAside }) => isSetAside !== true),
});

/** The stakes of a node's disk, for a command that gives up the node and erases nothing. */
export const withDiskKept = (stakes: Stakes): Stakes => ({
  ...stakes,
  volumes: withoutSetAside(stakes).volumes.map((stake) => ({ ...stake, effect: "left-behind" })),
});

/** The volumes that need consent and are not among `confirmed`, by their id or their name. */
export const unconfirmedVolumes = ({ volumes }: Stakes, confirmed: readonly string[] = []): readonly VolumeAtStake[] => {
  const named = new Set(confirmed);
  return volumes.filter((stake) => stake.needsConsent && !named.has(stake.volume) && !named.has(nameOfStake(stake)));
};
