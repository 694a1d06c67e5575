/** The routes that only agents have, and what members ask each other about them. Lists and duty are in roster/. */
import * as Schema from "effect/Schema";
import { between, Index, text } from "../../kernel/fields.ts";
import { Count, named, wholeNumber, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { consentFields } from "../consent/commands.ts";
import { LabelAgent, labelFields, RevokeAgent } from "./commands.ts";
import { Reason } from "./events.ts";
import { samplesMax } from "./sample-limit.ts";
import { Telemetry } from "./telemetry.ts";

const Names = Schema.Array(Schema.String);
const params = { name: Schema.String };

/** `telemetry` is null where the agent has sent something else. `fault`: why it cannot follow its view. */
const Sample = Schema.Struct({
  name: Schema.String,
  ageMs: Count,
  telemetry: Schema.NullOr(named("Telemetry", Telemetry)),
  fault: Schema.optionalKey(Schema.String),
});
export type Sample = typeof Sample.Type;

export const AgentLog = named(
  "AgentLog",
  Schema.Struct({ lines: Schema.Array(Schema.String), next: Index, fault: Schema.optionalKey(Schema.String) }),
);
export type AgentLog = typeof AgentLog.Type;

/** A member's report to the leader. It also travels on the members' control connection. */
export const HeardAgents = Schema.Struct({ relay: text(64), names: Names });

export const agentNodeRoutes = routeGroup("agents", "Nodes that have the role agent.", {
  label: route({
    method: "POST",
    path: "/v1/nodes/{name}/label",
    roles: ["operator"],
    summary: "Change an agent's labels, class, pool or limits",
    description:
      "Labels and limits are merged into those that it has. `remove` names labels; `clearLimits` drops the old limits.",
    params,
    payload: named("LabelRequest", Schema.Struct(labelFields)),
    success: Written,
    command: (_world, { params: { name }, payload }) => LabelAgent.unparsed(name, payload),
  }),
  revoke: route({
    method: "POST",
    path: "/v1/nodes/{name}/revoke",
    roles: ["operator"],
    summary: "Refuse an agent's key from now on",
    params,
    payload: named("RevokeAgentRequest", Schema.Struct({ reason: Schema.optionalKey(Reason), ...consentFields })),
    success: Written,
    command: (_world, { params: { name }, payload }) => RevokeAgent.unparsed(name, payload),
  }),
  log: route({
    method: "GET",
    path: "/v1/nodes/{name}/log",
    roles: readers,
    summary: "The newest lines of an agent's log",
    description: "`after` is the `next` of an earlier answer. `fault` says why the agent gave no lines.",
    params,
    query: {
      lines: Schema.optionalKey(wholeNumber(1, 2_000)),
      after: Schema.optionalKey(wholeNumber(0, Number.MAX_SAFE_INTEGER)),
    },
    success: AgentLog,
  }),
  telemetry: route({
    method: "GET",
    path: "/v1/telemetry",
    roles: readers,
    summary: "The newest samples of agents",
    description: `\`names\`: at most ${samplesMax}, separated by commas. An agent without a session has no sample.`,
    query: { names: Schema.String },
    success: named("Samples", Schema.Struct({ index: Count, samples: Schema.Array(Sample) })),
  }),
});

export const agentRoutes = routeGroup("agentPeers", "Traffic between members about their agents.", {
  heard: route({
    method: "POST",
    path: "/v1/peer/agents/heard",
    roles: ["member"],
    summary: "Tell the leader which agents were heard",
    payload: HeardAgents,
    success: Schema.Struct({ index: Index, withheld: Names, unsure: Schema.optionalKey(Schema.Boolean) }),
  }),
  ask: route({
    method: "POST",
    path: "/v1/peer/agents/ask",
    roles: ["member"],
    summary: "Ask this member's own agents",
    payload: Schema.Struct({
      names: Names,
      topic: text(64),
      body: Schema.optionalKey(Schema.Unknown),
      withinMs: between(0, 60_000),
    }),
    success: Schema.Struct({ index: Index, replies: Schema.Array(Schema.Unknown) }),
  }),
});
