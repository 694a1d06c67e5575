/** What happens to agent tokens. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, hex, NodeName, Timestamp } from "../../kernel/fields.ts";
import { Profile } from "../../kernel/labels.ts";

export const Sha256 = hex(64, 64);
export const Uses = between(1, 100_000);

/** `name`: the only name that may join with it, or null for any. */
export const AgentTokenCreated = defineEvent({
  type: "AgentTokenCreated",
  fields: { hash: Sha256, name: Schema.NullOr(NodeName), profile: Profile, uses: Uses, expires: Timestamp },
});
export const AgentTokenUsed = defineEvent({ type: "AgentTokenUsed", fields: { node: NodeName } });
export const AgentTokenRevoked = defineEvent({ type: "AgentTokenRevoked", fields: {} });
export const AgentTokenForgotten = defineEvent({ type: "AgentTokenForgotten", fields: {} });

export const tokenEvents = [AgentTokenCreated, AgentTokenUsed, AgentTokenRevoked, AgentTokenForgotten];
export type TokenEvent = EventOf<(typeof tokenEvents)[number]>;
