/** What happens to the certificate that a cloud's load balancers show for a host. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, diagnostic, Index, listOf, text, Timestamp } from "../../kernel/fields.ts";
import { BalancerName } from "../ingress/settings.ts";

export const Wanted = Schema.Struct({
  tenant: Schema.NullOr(Schema.String),
  /** The first routing that wants it. */
  routing: Schema.String,
  /** The secret whose certificate is uploaded. Null: the cloud issues one. */
  upload: Schema.NullOr(Schema.Struct({ secret: Schema.String, revision: Index })),
});
export type Wanted = typeof Wanted.Type;

/** The vendor's id of a certificate. */
export const VendorId = text(512);
export const ValidationRecord = Schema.Struct({ name: text(320), type: Schema.Literals(["CNAME", "TXT"]), value: text(320) });

export const Observed = Schema.Struct({
  id: VendorId,
  /** The request that it was made or found for. */
  request: Index,
  state: Schema.Literals(["pending", "ready", "failed"]),
  notAfter: Schema.NullOr(Timestamp),
  records: listOf(ValidationRecord, 4),
  /** Why the vendor has not issued or renewed it. */
  problem: text(300),
});
export type Observed = typeof Observed.Type;

export const status = {
  /** The request that the leader has worked on. */
  request: Index,
  certificate: Schema.NullOr(Observed),
  /** Every load balancer of the entrances has the certificate. */
  isAttached: Schema.Boolean,
  /** Why the leader could not go on. */
  fault: diagnostic(500),
};
export type Status = Schema.Struct.Type<typeof status>;

export const balancersMax = 64;
export const named = { balancers: listOf(BalancerName, balancersMax) };

export const CloudCertificateWanted = defineEvent({ type: "CloudCertificateWanted", fields: { wanted: Wanted } });
/** The leader is to ask the vendor now. A higher `attempt` means a new certificate. */
export const CloudCertificateRequested = defineEvent({
  type: "CloudCertificateRequested",
  fields: { attempt: between(1, Number.MAX_SAFE_INTEGER) },
});
/** The intent to attach it: these are all load balancers that may have it from now on. */
export const CloudCertificateAssigned = defineEvent({ type: "CloudCertificateAssigned", fields: named });
export const CloudCertificateObserved = defineEvent({ type: "CloudCertificateObserved", fields: status });
/** A certificate that another has replaced is gone at the vendor, or belongs to another host now. */
export const CloudCertificateReleased = defineEvent({
  type: "CloudCertificateReleased",
  fields: { vendorId: VendorId },
});
/** Its last route is gone. */
export const CloudCertificateRetired = defineEvent({ type: "CloudCertificateRetired", fields: {} });
export const CloudCertificateDropped = defineEvent({ type: "CloudCertificateDropped", fields: {} });

export const cloudCertificateEvents = [
  CloudCertificateWanted,
  CloudCertificateRequested,
  CloudCertificateAssigned,
  CloudCertificateObserved,
  CloudCertificateReleased,
  CloudCertificateRetired,
  CloudCertificateDropped,
];
export type CloudCertificateEvent = EventOf<(typeof cloudCertificateEvents)[number]>;
