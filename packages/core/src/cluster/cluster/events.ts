/** What happens to the cluster as a whole. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import {
  ClusterId,
  hex,
  Index,
  Json,
  listOf,
  MemberId,
  NodeName,
  ProviderName,
  Size,
  text,
  Timestamp,
} from "../../kernel/fields.ts";
import { raiseEventType } from "../../kernel/migration.ts";
import { rewindEventType } from "../../kernel/time-rewind.ts";

/** The cluster exists. `nextMember` is the first number that no first voter has. */
export const ClusterInitialised = defineEvent({
  type: "ClusterInitialised",
  fields: {
    clusterId: ClusterId,
    size: Size,
    provider: ProviderName,
    featureLevel: MemberId,
    nextMember: MemberId,
    configuration: Json,
  },
});

/** Where artifacts of this cluster are addressed from. */
export const ArtifactRootCreated = defineEvent({ type: "ArtifactRootCreated", fields: { root: text(256) } });
export const ClusterReady = defineEvent({ type: "ClusterReady", fields: {} });

/** The operator wants this many members. Member numbers below `nextMember` are taken. */
export const ClusterScaled = defineEvent({
  type: "ClusterScaled",
  fields: { from: Size, size: Size, nextMember: MemberId },
});

/** This member number is given to this node, and is never used again. */
export const MemberMinted = defineEvent({ type: "MemberMinted", fields: { member: MemberId, node: NodeName } });

export const refusal = { what: text(128), identity: text(256), address: text(128), count: MemberId } as const;
/**
 * Somebody was turned away, `count` times in the same way since it was last recorded. `gate` is empty if no gate has refused;
 * a stored event may lack it. The field also shows a verifier that an audit copy must have a readable line for the event.
 */
export const AccessRefused = defineEvent({
  type: "AccessRefused",
  fields: { ...refusal, gate: Schema.optionalKey(text(128)) },
});

/** Takes a refusal's `what` apart: "gate window: MigrateWorkload". Audit copies are verified with this, so its results must not change. */
export function parseRefused(what: string): { readonly gate: string; readonly action: string } {
  const [, gate = "", action = what] = /^gate ([a-z-]+): (.*)$/.exec(what) ?? [];
  return { gate, action };
}

export const checkpoint = {
  upTo: Index,
  chain: hex(64, 64),
  state: hex(8, 128),
  signer: NodeName,
  certificate: text(8192),
  signature: text(2048),
} as const;
/** The audit chain up to `upTo`, signed by the member that led. */
export const CheckpointRecorded = defineEvent({ type: "CheckpointRecorded", fields: checkpoint });

export const leader = { node: NodeName, member: MemberId, term: MemberId } as const;
export const LeaderElected = defineEvent({ type: "LeaderElected", fields: leader });

/**
 * A quorum was lost for good, and the cluster goes on from one disk: that of node `from`, whose log up to `upTo` (audit digest `chain`) is
 * all that is kept. It has another id from here on, so that nothing of the old one can meet it, and one member. Written by the recovery
 * itself, before anything runs: no command makes it.
 */
export const ClusterRecovered = defineEvent({
  type: "ClusterRecovered",
  fields: { from: NodeName, oldClusterId: ClusterId, clusterId: ClusterId, member: MemberId, upTo: Index, chain: hex(64, 64) },
});

/**
 * Every member reads event types up to this level. The event itself is of the first level, or it could never be written: whoever
 * proposes it has heard from every member that its build knows it.
 */
export const FeatureLevelRaised = defineEvent({
  type: raiseEventType,
  fields: {
    from: MemberId,
    level: MemberId,
    /** The entry of an earlier raise that no row has noted: see old-data/level-marks.ts. */
    dataProtectionIndex: Schema.optionalKey(Index),
  },
});

/** The cluster file has changed. Members take their settings from the row from here on, and no longer from their own file alone. */
export const ClusterConfigured = defineEvent({ type: "ClusterConfigured", fields: { configuration: Json } });

/**
 * A leader's clock ran ahead and was put right: the times of entries stand still until the clock has caught up with them.
 * `clock`: what it shows now, Unix milliseconds; the entry itself carries the time at which they stand still.
 */
export const LogTimeAhead = defineEvent({ type: "LogTimeAhead", fields: { clock: Index } });

const TimeTreatment = Schema.Union([
  Schema.Struct({ as: Schema.Literals(["shifted", "shifted-if-open", "cleared", "kept"]) }),
  Schema.Struct({ as: Schema.Literal("capped"), afterMs: Index }),
]);
const TimeRule = Schema.Struct({ noun: Schema.NullOr(text(64)), field: text(64), treatment: TimeTreatment });

/** An operator has set the log's time back. Its entry is dated `to`, and it changes the times in all rows: see kernel/time-rewind.ts. */
export const LogTimeRewound = defineEvent({
  type: rewindEventType,
  fields: { from: Timestamp, to: Timestamp, rules: listOf(TimeRule, 1_024), opaque: listOf(text(64), 256) },
});

export const clusterEvents = [
  ClusterInitialised,
  ArtifactRootCreated,
  ClusterReady,
  ClusterScaled,
  MemberMinted,
  AccessRefused,
  CheckpointRecorded,
  LeaderElected,
  ClusterRecovered,
  FeatureLevelRaised,
  ClusterConfigured,
  LogTimeAhead,
  LogTimeRewound,
];
export type ClusterEvent = EventOf<(typeof clusterEvents)[number]>;
