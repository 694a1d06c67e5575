/** What happens to the provider, and to the logins of one account. Times are Unix milliseconds. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { hex, Index, listOf, text, Timestamp } from "../../kernel/fields.ts";
import { PersonRole, RevocationReason } from "../operator/events.ts";
import { GrantTenant, Line, OidcProvider } from "./provider.ts";
import { rightsFields } from "../scope/shapes.ts";

/** The most logins that one account has at a time. A further login ends the oldest. */
export const sessionsMax = 10;

export const OidcProviderSet = defineEvent({ type: "OidcProviderSet", fields: { provider: OidcProvider } });
export const OidcProviderRemoved = defineEvent({ type: "OidcProviderRemoved", fields: {} });
export const oidcEvents = [OidcProviderSet, OidcProviderRemoved];

/** What the token of a CI job has said, and the SHA-256 of the job's public key. */
export const PipelineJob = Schema.Struct({
  repository: text(255),
  ref: text(255),
  commit: text(255),
  run: text(255),
  startedBy: text(255),
  keyDigest: hex(64, 64),
});
export type PipelineJob = typeof PipelineJob.Type;

/** `account`: the provider's name for the person. `name`: that in the certificate. `from`: the IP address that asked. */
export const LoggedIn = defineEvent({
  type: "LoggedIn",
  fields: {
    account: Line,
    name: text(64),
    role: PersonRole,
    tenant: Schema.optionalKey(GrantTenant),
    ...rightsFields,
    group: Line,
    until: Timestamp,
    issue: Index,
    subject: Line,
    from: text(64),
    /** For a job, `group` is its trust rule, and `subject` the digest of its token. */
    pipeline: Schema.optionalKey(PipelineJob),
  },
});
export const LoginsEnded = defineEvent({
  type: "LoginsEnded",
  fields: { issues: listOf(Index, sessionsMax), reason: RevocationReason },
});
export const LoginsForgotten = defineEvent({ type: "LoginsForgotten", fields: {} });

export const loginEvents = [LoggedIn, LoginsEnded, LoginsForgotten];
export type LoginEvent = EventOf<(typeof loginEvents)[number]>;
