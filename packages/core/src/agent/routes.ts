/** The routes that only agents have, and what members ask each other about them. Lists and duty are in roster/. */
import * as Schema from "effect/Schema";
import { between, Index, text } from "../kernel/fields.ts";
import { named, Written } from "../kernel/route-shapes.ts";
import { route, routeGroup } from "../kernel/route.ts";
import { LabelAgent, labelFields, RevokeAgent } from "./commands.ts";
import { Reason } from "./events.ts";

const Names = Schema.Array(Schema.String);
const params = { name: Schema.String };

export const agentNodeRoutes = routeGroup("agents", "Nodes that have the role agent.", {
  label: route({
    method: "POST",
    path: "/v1/nodes/{name}/label",
    roles: ["operator"],
    summary: "Change an agent's labels, class, pool or limits",
    description: "Labels and limits are merged into those that it has. `remove` names labels.",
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
    payload: named("RevokeAgentRequest", Schema.Struct({ reason: Schema.optionalKey(Reason) })),
    success: Written,
    command: (_world, { params: { name }, payload }) => RevokeAgent.unparsed(name, payload),
  }),
});

export const agentRoutes = routeGroup("agentPeers", "Traffic between members about their agents.", {
  heard: route({
    method: "POST",
    path: "/v1/peer/agents/heard",
    roles: ["member"],
    summary: "Tell the leader which agents were heard",
    payload: Schema.Struct({ relay: text(64), names: Names }),
    success: Schema.Struct({ index: Index, withheld: Names }),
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
