/** What happens to the people who may use a cluster. `until` is in Unix milliseconds. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, Index, text, Timestamp } from "../../kernel/fields.ts";
import { daysMax, personRoles } from "../../kernel/person.ts";
import { rightsFields } from "../scope/shapes.ts";

export const PersonRole = Schema.Literals(personRoles).annotate({ expected: personRoles.join(" or ") });
export const Days = between(1, daysMax);
export const RevocationReason = text(512);
/** A certificate can state no later time than a timestamp can (RFC 5280, 4.1.2.5). */
export const certificateFields = { role: PersonRole, issue: Index, until: Timestamp };

/** A certificate is issued under this name, and replaces all earlier ones. */
export const OperatorAdded = defineEvent({
  type: "OperatorAdded",
  fields: { ...certificateFields, renews: Schema.Boolean },
});

/** A certificate that was renewed, or signed outside of the cluster, as those of bootstrap are. */
export const CertificateRecorded = defineEvent({ type: "CertificateRecorded", fields: certificateFields });

export const OperatorRevoked = defineEvent({ type: "OperatorRevoked", fields: { reason: RevocationReason } });

/** The admin role is a mark on the row and not part of the certificate. */
export const OperatorPromoted = defineEvent({ type: "OperatorPromoted", fields: {} });
export const OperatorDemoted = defineEvent({ type: "OperatorDemoted", fields: {} });

/** The key is kept where people may read it, so the name stands for no person. It follows `OperatorAdded` in the same entry. */
export const OperatorMarkedAsProgram = defineEvent({ type: "OperatorMarkedAsProgram", fields: {} });

/** It follows `OperatorAdded` in the same entry, so the name never has more than these rights. */
export const OperatorRightsSet = defineEvent({ type: "OperatorRightsSet", fields: rightsFields });

export const operatorEvents = [
  OperatorAdded,
  CertificateRecorded,
  OperatorRevoked,
  OperatorPromoted,
  OperatorDemoted,
  OperatorMarkedAsProgram,
  OperatorRightsSet,
];
export type OperatorEvent = EventOf<(typeof operatorEvents)[number]>;
