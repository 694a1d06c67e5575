/** The fleet at a glance, and the frames of the stream that keeps it current (docs/internals/monitoring.md). */
import * as Schema from "effect/Schema";
import { Verdict } from "../health/shapes.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import { privateField } from "../../kernel/private-fields.ts";

const Text = Schema.String;
const MaybeText = Schema.NullOr(Text);

/** The worst first. `critical` and `warning`: it is heard, and has such an alert. */
export const nodeHealths = [
  "fenced",
  "lost",
  "critical",
  "suspected",
  "warning",
  "unknown",
  "joining",
  "draining",
  "drained",
  "ok",
] as const;
export type NodeHealth = (typeof nodeHealths)[number];

/** Name, pool, zone, rack, health. Zone and rack are labels, and "" without one; a member without an agent has the pool "". */
const NodeLine = Schema.Tuple([Text, Text, Text, Text, Schema.Literals(nodeHealths)]);
export type NodeLine = typeof NodeLine.Type;

/** `heard`: whether the answering member hears it now, which holds without a quorum too; null in the past. */
const MemberLine = Schema.Struct({ name: Text, voter: Schema.Boolean, heard: Schema.NullOr(Schema.Boolean) });
export type MemberLine = typeof MemberLine.Type;

export const operationKinds = [
  "deployment",
  "fence",
  "upgrade",
  "drain",
  "install",
  "reboot",
  "restore",
  "rotation",
  "operation",
] as const;

/** One line about work that is under way. It covers more than the operations of `aether operation`, which are the kind `operation`. */
const Operation = named(
  "Operation",
  Schema.Struct({
    kind: Schema.Literals(operationKinds),
    /** "noun/id". */
    thing: Text,
    state: Text,
    /** One line for people. */
    text: Text,
    since: Count,
    progress: Schema.NullOr(Schema.Struct({ done: Count, total: Count })),
    /** Unless it is null, the operation waits for a person, and this command helps. */
    command: MaybeText,
  }),
);
export type Operation = typeof Operation.Type;

/** An entry as in GET /v1/events. It has its first 10 events, and counts the rest in `omitted`. A large event keeps only `type`, `v` and `id`. */
export const BriefEntry = named(
  "BriefEntry",
  Schema.Struct({
    index: Count,
    at: Count,
    actor: Text,
    cause: Text,
    events: Schema.Array(privateField("event", Schema.Unknown)),
    omitted: Count,
    /** By the id of an event: the name of its volume or workload, where that differs. */
    names: Schema.optionalKey(Schema.Record(Text, Text)),
  }),
);
export type BriefEntry = typeof BriefEntry.Type;

/** The answering member. Without a leader, what it shows is `stale`: the world as of `index`, which may have moved on. */
const Status = Schema.Struct({ member: Text, leader: MaybeText, term: Count, stale: Schema.Boolean });
export type Status = typeof Status.Type;

/** The parts that a change replaces whole. */
const parts = {
  cluster: Schema.Struct({ name: Text, provider: Text, size: Count, featureLevel: Count }),
  status: Status,
  members: Schema.Array(MemberLine),
  /** Those that wait for a person first, then the oldest; at most 200. */
  operations: Schema.Array(Operation),
  operationsOmitted: Count,
  /** As GET /v1/verdict has it, without the notes of the production checklist. Its `index` is that of its last change. */
  verdict: Verdict,
};
export type OverviewParts = Schema.Struct.Type<typeof parts>;

export const Overview = named(
  "Overview",
  Schema.Struct({
    index: Count,
    /** Cluster time; in the past, that of the entry `index`. */
    now: Count,
    ...parts,
    nodes: Schema.Array(NodeLine),
    /** The newest 50, oldest first. Checkpoints and entries without events are left out. */
    entries: Schema.Array(BriefEntry),
  }),
);
export type Overview = typeof Overview.Type;

/** Only what differs. Without anything but `t`, `index` and `now`, it is a heartbeat. */
export interface Changes extends Partial<OverviewParts> {
  readonly index: number;
  readonly now: number;
  /** New or changed. */
  readonly nodes?: readonly NodeLine[];
  readonly removedNodes?: readonly string[];
  /** At most the newest 50. */
  readonly entries?: readonly BriefEntry[];
  /** The nouns of which a row has changed. */
  readonly nouns?: readonly string[];
}

/** `overview` replaces all that the reader knows. It comes first, and again whenever the reader has missed something. */
export type OverviewFrame = ({ readonly t: "overview" } & Overview) | ({ readonly t: "changes" } & Changes);

export const heartbeatMs = 2_000;

const Moment = Schema.Struct({ index: Count, at: Count });
export type Moment = typeof Moment.Type;

/** `oldest` and `newest` bound the past that a request's `at` can name at this member. `found` is the moment that the query asked for. */
export const Moments = named("Moments", Schema.Struct({ oldest: Moment, newest: Moment, found: Schema.optionalKey(Moment) }));
export type Moments = typeof Moments.Type;

/**
 * Log entries, newest first, with the events that match a search. `next` is the `before` of the next page, or null when the log has no
 * more.
 */
export const Found = named(
  "Found",
  Schema.Struct({ index: Count, first: Count, entries: Schema.Array(BriefEntry), next: Schema.NullOr(Count) }),
);
export type Found = typeof Found.Type;
