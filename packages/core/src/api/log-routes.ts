/** The routes of the event log, which holds the events of all nouns. */
import * as Schema from "effect/Schema";
import { matching } from "../kernel/fields.ts";
import { privateField } from "../kernel/private-fields.ts";
import { consistency, Count, named, pageOfLog, TrueOrFalse } from "../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../kernel/route.ts";

export const historyLimitMax = 1_000;
export const auditLimitMax = 1_000;
export const eventsLimitMax = 100_000;

/** One entry of the log; also one line of GET /v1/events. */
export const EntryAnswer = named(
  "Entry",
  Schema.Struct({
    index: Count,
    term: Count,
    kind: Schema.Literals(["events", "noop", "config"]),
    at: Count,
    /** "role:name". */
    actor: Schema.String,
    cause: Schema.String,
    /** What happened: objects with type, v, id and the fields of the type. */
    events: Schema.Array(privateField("event", Schema.Unknown)),
  }),
);
export const HistoryAnswer = named("History", Schema.Struct({ index: Count, first: Count, entries: Schema.Array(EntryAnswer) }));

/** Of an entry whose private values are hidden: the chain's digest after the true entry, and a member's signature of that step. */
const Withheld = Schema.Struct({ after: Schema.String, certificate: Schema.String, signature: Schema.String });

/** Raw entries (base64) and the chain digests around them: enough to prove the range. */
export const AuditAnswer = named(
  "AuditRange",
  Schema.Struct({
    index: Count,
    from: Count,
    to: Count,
    before: Schema.String,
    after: Schema.String,
    entries: Schema.Array(
      Schema.Struct({ index: Count, term: Count, kind: Count, data: Schema.String, withheld: Schema.optionalKey(Withheld) }),
    ),
  }),
);

export const logRoutes = routeGroup("log", "What happened, and the proof of it.", {
  history: route({
    method: "GET",
    path: "/v1/history/{noun}/{id...}",
    roles: readers,
    tenants: "own",
    summary: "The entries about one thing",
    params: { noun: Schema.String, id: Schema.String },
    query: { ...pageOfLog(historyLimitMax), ...consistency },
    success: HistoryAnswer,
  }),
  auction: route({
    method: "GET",
    path: "/v1/auctions/{id}",
    roles: readers,
    tenants: "own",
    summary: "The entry of an auction, with that event only",
    params: { id: matching(/^[1-9]\d{0,14}-\d+$/, "INDEX-N") },
    success: EntryAnswer,
  }),
  audit: route({
    method: "GET",
    path: "/v1/audit",
    roles: readers,
    summary: "Raw entries and the chain digests around them",
    description:
      "410 `compacted` when the range begins below what is held. A viewer gets an entry with private values without them, and with `withheld`.",
    query: pageOfLog(auditLimitMax),
    success: AuditAnswer,
  }),
});

export const feedRoutes = routeGroup("feeds", "Connections that stay open.", {
  events: route({
    method: "GET",
    path: "/v1/events",
    roles: readers,
    tenants: "own",
    summary: "The log's entries, one a line",
    description:
      "From an index on; `for` narrows to one thing (node/n2); `follow` keeps the answer open, with empty lines as heartbeats. " +
      'With `progress` a heartbeat is {"index": N, "kind": "progress"}, and a member without a leader ends the feed. ' +
      "Resume at the index after the last line. 410 `compacted` when entries from there are no longer held. " +
      "A tenant's people can only follow from now on, and get the events of their own workloads and volumes.",
    raw: "application/x-ndjson",
    query: {
      ...pageOfLog(eventsLimitMax),
      for: Schema.optionalKey(Schema.String),
      progress: Schema.optionalKey(TrueOrFalse),
      follow: Schema.optionalKey(TrueOrFalse),
    },
    success: named("EntryLine", EntryAnswer),
  }),
  stream: route({
    method: "GET",
    path: "/v1/stream",
    roles: readers,
    summary: "Commands and reads in binary frames",
    raw: "websocket",
  }),
});
