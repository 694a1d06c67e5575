/** What can be asked about people's access. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { PersonName } from "../../kernel/fields.ts";
import { certificateFields, Days, PersonRole, RevocationReason } from "./events.ts";
import { rightsFields } from "../scope/shapes.ts";

/** Without `days` the certificate renews. Refused: `conflict` (the name has access), `too_many`. */
export const AddOperator = defineCommand({
  type: "AddOperator",
  roles: ["operator"],
  id: PersonName,
  fields: { role: PersonRole, days: Schema.optional(Days), program: Schema.optional(Schema.Boolean), ...rightsFields },
});

/** Refused: `conflict` (revoked, replaced, or issued for a fixed time), `too_many`. */
export const RecordCertificate = defineCommand({
  type: "RecordCertificate",
  roles: ["operator", "member"],
  id: PersonName,
  fields: certificateFields,
});

/** Refused: `not_found`, `conflict` (one's own name). */
export const RevokeOperator = defineCommand({
  type: "RevokeOperator",
  roles: ["operator"],
  id: PersonName,
  fields: { reason: Schema.optional(RevocationReason) },
});

/** Only an admin may, also without signers. Refused: `forbidden`, `not_found`, `conflict` (a viewer, a tenant's person, one's own name). */
export const SetAdmin = defineCommand({
  type: "SetAdmin",
  roles: ["operator"],
  id: PersonName,
  fields: { admin: Schema.Boolean },
});
