/** The cluster itself: one row, whose id is its name. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Provider } from "../../kernel/grammar.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import { marksOfBeginning, marksOfRaise, type LevelMarks } from "../../old-data/level-marks.ts";
import type { ClusterEvent, ClusterInitialised, ClusterRecovered, LogTimeRewound } from "./events.ts";
import { levelSupports, type Feature } from "../../kernel/features.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";

export interface Refusal {
  /** What was refused and why, e.g. "connect: no certificate". */
  readonly what: string;
  /** "role:name", or "" when there was no certificate to believe. */
  readonly identity: string;
  readonly address: string;
  readonly count: number;
}

/** A member's signed statement of what the log and the world were at one index. The audit chain is a running hash over all entries. */
export interface Checkpoint {
  /** Index of the last entry that it covers. */
  readonly upTo: number;
  /** The audit chain's digest at `upTo`, hex. */
  readonly chain: string;
  /** The digest of the world at `upTo`, hex. */
  readonly state: string;
  readonly signer: string;
  /** Index of the entry that recorded it. */
  readonly index: number;
}

export interface Leader {
  readonly node: string;
  readonly member: number;
  readonly term: number;
}

/** The cluster that this one was before a quorum of it was lost for good. */
export interface Recovery {
  /** Its id. */
  readonly clusterId: string;
  /** The node whose disk was left. */
  readonly node: string;
  /** Index of the last entry that was kept, and the audit chain's digest there, hex. */
  readonly upTo: number;
  readonly chain: string;
}

export interface ClusterRow extends LevelMarks {
  readonly clusterId: string;
  readonly name: string;
  /** Members that the operator wants. */
  readonly size: number;
  readonly provider: Provider;
  /** Event types of a higher level are not written yet. */
  readonly featureLevel: number;
  /** The next member number to mint. Numbers only grow. */
  readonly nextMember: number;
  readonly state: "forming" | "ready";
  readonly artifacts: { readonly root: string } | null;
  /** The cluster file's content, with references in place of secrets. */
  readonly configuration: unknown;
  /** Index of the entry that last changed `configuration`. Absent while that is still the one from bootstrap. */
  readonly configurationIndex?: number;
  /** Refused connections and requests: all that were counted, and the newest kind. Each is in the history. */
  readonly refusals: { readonly total: number; readonly last: Refusal | null };
  readonly checkpoint: Checkpoint | null;
  /** Who led when last recorded. */
  readonly leader: Leader | null;
  /** Oldest first, at most {@link recoveriesMax}; not there in a cluster that was never recovered. */
  readonly recoveries?: readonly Recovery[];
  /** When times in the log were ahead of the clock, oldest first, at most {@link aheadMax}; not there while they never were. */
  readonly timesAhead?: readonly TimesAhead[];
}

export const clusters: Table<ClusterRow> = {
  name: "cluster",
  // Nearly every rule reads this row, and a busy cluster records a checkpoint every few seconds.
  isRoutineChange: (before, after) => isSameJson(before, { ...after, checkpoint: before.checkpoint, refusals: before.refusals }),
};

/** Unix milliseconds. `clock`: the leader's clock when it noticed. `log`: the time at which entries stand still until the clock reaches it. */
export interface TimesAhead {
  readonly clock: number;
  readonly log: number;
  /** The entry that ended the stretch early by setting the log's time back, and that entry's time. */
  readonly rewound?: { readonly index: number; readonly at: number } | undefined;
}

/** How many `timesAhead` the row keeps. Older ones stay in the history. */
export const aheadMax = 16;

/** How many `recoveries` the row keeps. Older ones stay in the history. */
export const recoveriesMax = 16;

/** Whether this cluster was recovered from the cluster `clusterId`, and kept that one's entry `index` in its log. */
export const keptEntryOf = ({ recoveries = [] }: ClusterRow, clusterId: string, index: number): boolean =>
  recoveries.some((recovery) => recovery.clusterId === clusterId && index <= recovery.upTo);

/** The ids of the clusters that this one was recovered from, oldest first. */
export const listFormerClusterIds = (world: World): readonly string[] =>
  (theCluster(world)?.row.recoveries ?? []).map(({ clusterId }) => clusterId);

/** Whether the entry was written before a recovery. What followed it may be lost. */
export const isInherited = (world: World, index: number): boolean =>
  index <= (theCluster(world)?.row.recoveries?.at(-1)?.upTo ?? -1);

/**
 * The cluster id in the labels of all that the cluster owns at a vendor. Labels cannot change, and a recovery changes the cluster's id. So
 * the first id stays the owner, also of machines that are made later. Undefined until the cluster is initialised.
 */
export function ownerIdOf(world: World): string | undefined {
  const row = theCluster(world)?.row;
  return row?.recoveries?.[0]?.clusterId ?? row?.clusterId;
}

/** The one cluster row of a world, once there is one. */
export function theCluster(world: World): Stored<ClusterRow> | undefined {
  for (const stored of world.all(clusters)) return stored;
  return undefined;
}

/** Throws on an event that cannot happen to the row: decide must not have made it. */
export function evolveCluster(row: ClusterRow | undefined, event: ClusterEvent, context: EventContext): ClusterRow {
  if (event.type === "ClusterInitialised") {
    if (row !== undefined) throw new Error(`cluster ${event.id} is initialised twice`);
    return initialised(event);
  }
  if (row === undefined) throw new Error(`${event.type} of cluster ${event.id}, which does not exist`);
  switch (event.type) {
    case "ArtifactRootCreated":
      return { ...row, artifacts: { root: event.root } };
    case "ClusterReady":
      return { ...row, state: "ready" };
    case "ClusterScaled":
      return { ...row, size: event.size, nextMember: event.nextMember };
    case "MemberMinted":
      return { ...row, nextMember: event.member + 1 };
    case "AccessRefused": {
      const { what, identity, address, count } = event;
      return { ...row, refusals: { total: row.refusals.total + count, last: { what, identity, address, count } } };
    }
    case "CheckpointRecorded": {
      const { upTo, chain, state, signer } = event;
      return { ...row, checkpoint: { upTo, chain, state, signer, index: context.index } };
    }
    case "LeaderElected": {
      const { node, member, term } = event;
      return { ...row, leader: { node, member, term } };
    }
    case "ClusterConfigured":
      return { ...row, configuration: event.configuration, configurationIndex: context.index };
    case "LogTimeAhead": {
      const one = { clock: event.clock, log: context.at };
      return { ...row, timesAhead: [...(row.timesAhead ?? []), one].slice(-aheadMax) };
    }
    case "LogTimeRewound":
      return { ...row, timesAhead: withRewind(row.timesAhead ?? [], event, context.index) };
    case "FeatureLevelRaised":
      return { ...row, featureLevel: event.level, ...marksOfRaise(row, event, context.index) };
    case "ClusterRecovered":
      return recovered(row, event);
    default:
      throw foreignEvent("cluster", event);
  }
}

/** Ends every stretch that is still open. The newest one may not have been recorded yet. */
function withRewind(stretches: readonly TimesAhead[], { from, to }: typeof LogTimeRewound.Type, index: number): TimesAhead[] {
  const isOpen = ({ log, rewound }: TimesAhead): boolean => rewound === undefined && log > to;
  const all = stretches.some(isOpen) ? stretches : [...stretches, { clock: to, log: from }];
  return all.map((stretch) => (isOpen(stretch) ? { ...stretch, rewound: { index, at: to } } : stretch)).slice(-aheadMax);
}

const initialised = (event: typeof ClusterInitialised.Type): ClusterRow => ({
  clusterId: event.clusterId,
  name: event.id,
  size: event.size,
  provider: event.provider,
  featureLevel: event.featureLevel,
  ...marksOfBeginning(event.featureLevel),
  nextMember: event.nextMember,
  state: "forming",
  artifacts: null,
  configuration: event.configuration,
  refusals: { total: 0, last: null },
  checkpoint: null,
  leader: null,
});

/**
 * The row after a recovery: a new id, one member and no leader; the rest stays. That member may be on another computer, so it uses its own
 * file until the cluster is configured again.
 */
function recovered(row: ClusterRow, event: typeof ClusterRecovered.Type): ClusterRow {
  const { from, oldClusterId, clusterId, member, upTo, chain } = event;
  const recovery = { clusterId: oldClusterId, node: from, upTo, chain };
  const recoveries = [...(row.recoveries ?? []), recovery].slice(-recoveriesMax);
  const { configurationIndex: _index, ...kept } = row;
  return { ...kept, clusterId, size: 1, nextMember: member + 1, state: "ready", leader: null, recoveries };
}

export const featureLevelOf = (world: World): number => theCluster(world)?.row.featureLevel ?? 1;

/** Whether the cluster has reached the feature's level, so that every member knows the feature. */
export const supports = (world: World, feature: Feature): boolean => levelSupports(featureLevelOf(world), feature);

export const timesAheadOf = (world: World): readonly TimesAhead[] => theCluster(world)?.row.timesAhead ?? [];
