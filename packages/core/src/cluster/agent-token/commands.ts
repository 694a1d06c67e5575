/** What can be asked of agent tokens. The id is the start of the hash. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { between, hex, NodeName } from "../../kernel/fields.ts";
import { Sha256, Uses } from "./events.ts";
import { profileChange } from "../../kernel/labels.ts";

export const TokenId = hex(12, 12);

export const tokenFields = {
  hash: Sha256,
  name: Schema.optional(NodeName),
  ttlMs: Schema.optional(between(1_000, 366 * 86_400_000)),
  uses: Schema.optional(Uses),
  ...profileChange,
};

/** Answer `{id, expires}`. Defaults: one hour, one use. The same hash again changes nothing. */
export const CreateAgentToken = defineCommand({
  type: "CreateAgentToken",
  roles: ["operator", "member"],
  id: TokenId,
  fields: tokenFields,
});
/** Agents that joined with it stay. */
export const RevokeAgentToken = defineCommand({
  type: "RevokeAgentToken",
  roles: ["operator", "member"],
  id: TokenId,
  fields: {},
});
export const ForgetAgentToken = defineCommand({ type: "ForgetAgentToken", roles: ["member"], id: TokenId, fields: {} });
