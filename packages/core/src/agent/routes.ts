/** What members ask each other about agents. The routes for people are in roster/, beside those of members. */
import * as Schema from "effect/Schema";
import { between, Index, text } from "../kernel/fields.ts";
import { route, routeGroup } from "../kernel/route.ts";

const Names = Schema.Array(Schema.String);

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
