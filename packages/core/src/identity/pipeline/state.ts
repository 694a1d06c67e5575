/** A trust rule says which jobs of a CI system may log in, and what they may do. Its id is its name. */
import * as Schema from "effect/Schema";
import { between, listOf, matching } from "../../kernel/fields.ts";
import type { Table } from "../../kernel/world.ts";
import { lifetimeMsMin, pipelineLifetimeMsMax } from "../login/protocol.ts";
import { Line, OidcProvider } from "../login/provider.ts";
import { PersonRole } from "../operator/events.ts";
import { rightsFields } from "../scope/shapes.ts";

/** With the commit and the run, it must fit into the name of a certificate. */
export const RuleName = matching(/^[a-z][a-z0-9-]{0,31}$/, "a name of at most 32 lower-case letters, digits and dashes");

export const TrustRule = Schema.Struct({
  issuer: OidcProvider.fields.issuer,
  ca: OidcProvider.fields.ca,
  /** A token must have all of them, letter for letter. */
  claims: listOf(Schema.Struct({ name: Line, value: Line }), 16),
  role: PersonRole,
  ...rightsFields,
  lifetimeMs: between(lifetimeMsMin, pipelineLifetimeMsMax),
}).annotate({ identifier: "TrustRule" });
export type TrustRule = typeof TrustRule.Type;

export const TrustRuleRow = Schema.Struct({
  rule: TrustRule,
  /** Who has last set it. */
  author: Line,
  /** Why it admits no job until an operator sets it again. */
  suspension: Schema.optionalKey(Line),
});
export type TrustRuleRow = typeof TrustRuleRow.Type;

export const trustRules: Table<TrustRuleRow> = { name: "trust-rule" };
