/** What happens to the TLS certificates of routed hosts, and to the choice of ACME server. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, diagnostic, Index, matching, text, Timestamp } from "../../kernel/fields.ts";

export const Wanted = Schema.Struct({
  source: Schema.Literals(["cluster", "acme", "secret"]),
  tenant: Schema.NullOr(Schema.String),
  /** The first routing that wants it. */
  routing: Schema.String,
  /** The secret with chain and key, and its revision: 0 if the cluster does not hold it. */
  secret: Schema.String,
  revision: Index,
});
export type Wanted = typeof Wanted.Type;

export const Challenge = Schema.Struct({
  token: matching(/^[\w-]{1,128}$/, "Base64url"),
  answer: matching(/^[\w.-]{1,200}$/, "a key authorization"),
});
/** The ACME server's directory, or "cluster" and the id of the cluster's key. */
const Issuer = text(600);
export const issued = { issuer: Issuer, notBefore: Timestamp, notAfter: Timestamp };
/** Let's Encrypt's longest limits are by the week. */
export const retryAfterMsMax = 7 * 86_400_000;
/** `retryAfterMs`: how long the issuer has asked to be left alone. */
export const failed = { issuer: Issuer, message: diagnostic(500), retryAfterMs: Schema.optionalKey(between(1, retryAfterMsMax)) };

export const CertificateWanted = defineEvent({ type: "HostCertificateWanted", fields: { wanted: Wanted } });
export const CertificateChallenged = defineEvent({
  type: "HostCertificateChallenged",
  fields: { challenge: Challenge },
});
/** In the entry that sets its secret to this revision. */
export const CertificateIssued = defineEvent({ type: "HostCertificateIssued", fields: { ...issued, revision: Index } });
export const CertificateFailed = defineEvent({ type: "HostCertificateFailed", fields: failed });
export const CertificateRenewalOrdered = defineEvent({ type: "HostCertificateRenewalOrdered", fields: {} });
export const CertificateDropped = defineEvent({ type: "HostCertificateDropped", fields: {} });

/** What the leader has found in a certificate that a user supplies. */
const Inspection = Schema.Union([
  Schema.Struct({ kind: Schema.Literal("read"), notBefore: Timestamp, notAfter: Timestamp, coversHost: Schema.Boolean }),
  Schema.Struct({ kind: Schema.Literal("unusable"), fault: text(200) }),
]);
export type Inspection = typeof Inspection.Type;
/** `revision` is that of `secretRevisionOf` when the secret was read. */
export const inspected = { revision: Index, inspection: Inspection };

export const CertificateInspected = defineEvent({ type: "HostCertificateInspected", fields: inspected });
/** Its last route is gone. It is kept for the next route of that host and tenant, and is neither served nor renewed. */
export const CertificateRetired = defineEvent({ type: "HostCertificateRetired", fields: {} });

export const certificateEvents = [
  CertificateWanted,
  CertificateChallenged,
  CertificateIssued,
  CertificateFailed,
  CertificateRenewalOrdered,
  CertificateDropped,
  CertificateInspected,
  CertificateRetired,
];
export type CertificateEvent = EventOf<(typeof certificateEvents)[number]>;

export const AcmeServer = Schema.Struct({
  directory: matching(/^https:\/\/[A-Za-z0-9.:[\]-]{1,260}\/[!-~]{0,300}$/, "the https URL of an ACME directory"),
  email: Schema.NullOr(matching(/^[\w.+-]{1,64}@[A-Za-z0-9.-]{1,190}$/, "an e-mail address")),
  /** PEM of the authority that signed the server's own certificate. Null: those that the system trusts. */
  ca: Schema.NullOr(text(32_768)),
});
export type AcmeServer = typeof AcmeServer.Type;

export const AcmeServerSet = defineEvent({ type: "AcmeServerSet", fields: { server: AcmeServer } });
