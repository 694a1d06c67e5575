import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { Index } from "../../kernel/fields.ts";
import { Sealed, SecretPath, resealedFields } from "./events.ts";

const byPeople = { roles: ["operator"], tenants: "own", id: SecretPath } as const;

/** The member that got the value has sealed it: no command holds plaintext. `force`, of level 9: although it is a database's password. */
export const SetSecret = defineCommand({
  ...byPeople,
  type: "SetSecret",
  fields: { sealed: Sealed, force: Schema.optionalKey(Schema.Boolean) },
});
/**
 * Sets the value unless somebody has set another by hand. With `forRelease`, of level 9, a changed value is only proposed.
 * Answer: `OfferAnswer`.
 */
export const OfferSecret = defineCommand({
  ...byPeople,
  type: "OfferSecret",
  fields: { sealed: Sealed, dryRun: Schema.Boolean, forRelease: Schema.optionalKey(Schema.Boolean) },
});
/** A value that an offer is about to give to a secret, as the offer's dry run has answered it. */
export const NewSecret = Schema.Struct({ path: SecretPath, sealed: Sealed });
export type NewSecret = typeof NewSecret.Type;

/** Feature level 9. It only records the reading: the member that has submitted it gives the value out. */
export const ReadSecret = defineCommand({ ...byPeople, type: "ReadSecret", fields: { revision: Index } });
export const RemoveSecret = defineCommand({ ...byPeople, type: "RemoveSecret", fields: { force: Schema.Boolean } });

/**
 * Stores the same value under another key. Submit it with the `ifVersion` of the row that was decrypted, so that it overwrites no newer
 * value.
 */
export const ResealSecret = defineCommand({
  type: "ResealSecret",
  roles: ["member", "operator"],
  id: SecretPath,
  fields: resealedFields,
});
/** Does what is due: tells workloads of a change, removes a value that its project no longer needs, or forgets a removed secret. */
export const ReconcileSecret = defineCommand({ type: "ReconcileSecret", roles: ["member"], id: SecretPath, fields: {} });
