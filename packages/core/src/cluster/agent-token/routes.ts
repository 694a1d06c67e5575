/** The routes of agent tokens. No request or answer holds a token's secret. */
import * as Schema from "effect/Schema";
import { tokenIdOf } from "../agent-protocol/token.ts";
import { Count, listQuery, named, nextPage, paging, Written, writtenWith } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { CreateAgentToken, RevokeAgentToken, tokenFields } from "./commands.ts";
import { Profile } from "../../kernel/labels.ts";
import { tokens, tokenState, tokenStates } from "./state.ts";

export const TokenAnswer = named(
  "AgentToken",
  Schema.Struct({
    id: Schema.String,
    state: Schema.Literals(tokenStates),
    name: Schema.NullOr(Schema.String),
    uses: Count,
    used: Count,
    expires: Count,
    createdBy: Schema.String,
    ...Profile.fields,
  }),
);
export type TokenAnswer = typeof TokenAnswer.Type;

/** `pin`: the start of the SHA-256 of the CA's public key. `addresses`: the members' ports for agents, the answering member's first. */
const JoinParameters = named(
  "JoinParameters",
  Schema.Struct({ clusterId: Schema.String, pin: Schema.String, addresses: Schema.Array(Schema.String) }),
);
export type JoinParameters = typeof JoinParameters.Type;

export const tokenRoutes = routeGroup("agentTokens", "Tokens that let hosts join as agents.", {
  list: route({
    method: "GET",
    path: "/v1/agent-tokens",
    roles: readers,
    summary: "The tokens on record",
    description: paging,
    query: listQuery,
    success: named("AgentTokens", Schema.Struct({ index: Count, tokens: Schema.Array(TokenAnswer), ...nextPage })),
    list: {
      name: "tokens",
      tables: [tokens],
      show: (rows, id, { now }): TokenAnswer | undefined => {
        const row = rows.get(tokens, id)?.row;
        if (row === undefined) return undefined;
        const { name, uses, used, expires, createdBy, profile } = row;
        return { id, state: tokenState(row, now), name, uses, used, expires, createdBy, ...profile };
      },
    },
  }),
  joinParameters: route({
    method: "GET",
    path: "/v1/join-parameters",
    roles: readers,
    summary: "What a host needs to join, besides a token's secret",
    description: "A token's text is `aether1.CLUSTER_ID.PIN.SECRET`, where the secret is 32 random hex digits.",
    success: JoinParameters,
  }),
  create: route({
    method: "POST",
    path: "/v1/agent-tokens",
    roles: ["operator"],
    summary: "Record a token by the hash of its secret",
    description: "`hash` is the SHA-256 of the secret's text, in hex. `answer` is `{id, expires}`.",
    payload: named("AgentTokenRequest", Schema.Struct(tokenFields)),
    success: writtenWith({ id: Schema.String, expires: Schema.Number }),
    command: (_world, { payload }) => CreateAgentToken.unparsed(tokenIdOf(payload.hash), payload),
  }),
  revoke: route({
    method: "POST",
    path: "/v1/agent-tokens/{id}/revoke",
    roles: ["operator"],
    summary: "Revoke a token; agents that joined with it stay",
    params: { id: Schema.String },
    success: Written,
    command: (_world, { params }) => RevokeAgentToken.unparsed(params.id, {}),
  }),
});
