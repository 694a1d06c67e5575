/** The routes that one member answers for itself. Nothing of them is in the log. */
import * as Schema from "effect/Schema";
import { Count, named, pageOfLog, RestartAnswer, TrueOrFalse } from "../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../kernel/route.ts";
import { AgentSummary } from "../maintenance/nodes/summary.ts";
import { MemberRelease } from "../cluster/upgrade/release.ts";
import { logLinesMax } from "./log-limit.ts";

const everyone = ["member", "agent", "operator", "viewer"] as const;
const Members = Schema.Array(Count);

export const Leader = named("Leader", Schema.Struct({ node: Schema.String, member: Count, address: Schema.String }));

export const Health = named("Health", Schema.Struct({ ok: Schema.Literal(true) }));

/** This member as it sees itself. Never waits for others, so it may be behind. */
export const MemberAnswer = named(
  "Member",
  Schema.Struct({
    node: Schema.String,
    /** 0 while it has no data folder. */
    member: Count,
    cluster: Schema.Struct({ id: Schema.String, name: Schema.String }),
    /** leader, follower, candidate, …; or what it waits for before it takes part. */
    role: Schema.String,
    leader: Schema.NullOr(Leader),
    term: Count,
    /** Indexes in its log: the newest committed and applied entries, and the oldest and newest that it holds. */
    commit: Count,
    applied: Count,
    first: Count,
    last: Count,
    /** The digest of its world, and the head of the audit chain, each with the index that it is of. */
    digest: Schema.NullOr(Schema.Struct({ index: Count, digest: Schema.String })),
    audit: Schema.NullOr(Schema.Struct({ index: Count, chain: Schema.String })),
    version: Schema.String,
    /** A member below the floor may leave it out, like the other optional fields. */
    release: Schema.optional(MemberRelease),
    /** The cluster's feature level. */
    featureLevel: Schema.optional(Count),
    /** The IP address from which this request came. Since 0.9.0. */
    callerAddress: Schema.optional(Schema.String),
    pid: Count,
    /** When this program began, Unix milliseconds. */
    started: Schema.optional(Count),
    /** `index`: the entry that its settings are from, 0 for its own file. `restart`: it runs with an older Raft timing until it starts again. */
    configuration: Schema.optional(Schema.Struct({ index: Count, restart: Schema.Boolean })),
    /** What the process has read from disk and network, and the most memory it has held: both grow while it loads its data. */
    usage: Schema.optional(Schema.Struct({ readBytes: Count, residentBytesMax: Count })),
    voters: Members,
    learners: Members,
    /** How far the time of the newest entry is ahead of the clock, in milliseconds; 0 as a rule. */
    logAheadMs: Schema.optional(Count),
    /** The time of the oldest entry that this member holds, the size of its log, and the limits that are set. */
    history: Schema.optional(
      Schema.Struct({ since: Count, bytes: Count, ageMs: Schema.optional(Count), bytesMax: Schema.optional(Count) }),
    ),
    /** How far this computer's clock is ahead of the voters' median; 0 within a second, null while no majority agrees. */
    clockOffMs: Schema.optional(Schema.NullOr(Count)),
    /** When its certificate ends, Unix milliseconds, and why it could not renew it. */
    certificate: Schema.optional(Schema.Struct({ until: Count, fault: Schema.NullOr(Schema.String) })),
    /** Peers that it hears and cannot connect to: they get no entries from it when it leads. */
    unreached: Schema.optional(
      Schema.Array(Schema.Struct({ node: Schema.String, member: Count, address: Schema.String, why: Schema.String })),
    ),
    /** Present while it takes part in consensus. `sessions`: the agents that it serves; `fault` says why its port for agents is closed. */
    agents: Schema.optional(Schema.Struct({ cluster: AgentSummary, sessions: Count, fault: Schema.NullOr(Schema.String) })),
    index: Count,
  }),
);

const token = Schema.String.check(
  Schema.isPattern(/^[^\0\r\n]{1,4096}$/, { expected: "1 to 4096 characters in one line, or null for none" }),
);

export const BackupTokenRequest = Schema.Struct({
  token: Schema.NullOr(token),
  remote: Schema.optionalKey(Schema.String),
}).annotate({ identifier: "BackupTokenRequest" });
export const BackupTokenAnswer = Schema.Struct({ changed: Schema.Boolean }).annotate({ identifier: "BackupTokenAnswer" });
const LogLine = Schema.Struct({ index: Schema.Number, line: Schema.String }).annotate({ identifier: "LogLine" });

// A route with `always` is answered even while the node has no data folder or is not yet running.
export const healthRoutes = routeGroup("health", "What one member says of itself.", {
  live: route({
    method: "GET",
    path: "/v1/health/live",
    roles: everyone,
    summary: "The process answers",
    always: true,
    success: Health,
  }),
  ready: route({
    method: "GET",
    path: "/v1/health/ready",
    roles: everyone,
    summary: "This node takes part and knows a leader",
    description: "503 `not_ready` or `no_leader` says what it waits for.",
    always: true,
    success: Health,
  }),
  member: route({
    method: "GET",
    path: "/v1/member",
    roles: readers,
    summary: "This member as it sees itself",
    description: "Never waits for others and is therefore never linearizable.",
    always: true,
    success: MemberAnswer,
  }),
});

export const memberRoutes = routeGroup("member", "One member, for itself.", {
  backupToken: route({
    method: "PUT",
    path: "/v1/member/backup-token",
    roles: ["operator"],
    summary: "Give this member the token of the backups' remote",
    description: "It is kept there in a file of its own, and in no log and no backup. It is sent only to the server of `remote`.",
    payload: BackupTokenRequest,
    success: BackupTokenAnswer,
  }),
  restart: route({
    method: "POST",
    path: "/v1/member/restart",
    roles: ["operator"],
    summary: "Restart this member",
    description:
      "It hands over leadership, ends in order and begins again as the same process. It refuses while the quorum cannot spare it, " +
      "or another member is being disrupted.",
    success: RestartAnswer,
  }),
});

/** How far down the metrics go. */
export const metricsDetails = ["cluster", "services", "instances"] as const;

export const diagnosticRoutes = routeGroup("diagnostics", "The log lines and metrics of one member.", {
  log: route({
    method: "GET",
    path: "/v1/member/log",
    roles: readers,
    summary: "The newest lines of this daemon's log, one a line",
    description:
      "Of the asked member only, in every phase. `from` resumes at an index; `follow` keeps the answer open, with empty lines as heartbeats.",
    always: true,
    raw: "application/x-ndjson",
    query: { ...pageOfLog(logLinesMax), follow: Schema.optionalKey(TrueOrFalse) },
    success: LogLine,
  }),
  metrics: route({
    method: "GET",
    path: "/metrics",
    roles: readers,
    tenants: "own",
    summary: "Metrics of this member, the cluster and its services",
    description:
      "In Prometheus' text format. `detail` is `services` by default. With `application`, and for a tenant's people, it has only those services.",
    query: { detail: Schema.optionalKey(Schema.Literals(metricsDetails)), application: Schema.optionalKey(Schema.String) },
    always: true,
    raw: "text/plain",
    success: Schema.String,
  }),
  openapi: route({
    method: "GET",
    path: "/openapi.json",
    roles: readers,
    summary: "The OpenAPI document",
    always: true,
    raw: "application/json",
  }),
});
