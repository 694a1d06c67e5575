import * as Schema from "effect/Schema";
import { signatureCharsMax } from "../../identity/signature/sshsig.ts";
import { signatureLimits } from "../../identity/signature/trust.ts";
import { defineEvent } from "../../kernel/define.ts";
import { listOf, text, Timestamp } from "../../kernel/fields.ts";
import { profileCharsMax, profileFile } from "./file.ts";

export const signedProfileFields = {
  text: text(profileCharsMax),
  signatures: listOf(text(signatureCharsMax), signatureLimits.signatures),
};

/** `profile` is what `text` was read as, so that no later release reads it otherwise. `by`: the person who asked. */
export const Adoption = Schema.Struct({ ...signedProfileFields, profile: profileFile.schema, by: text(128), at: Timestamp });
export type Adoption = typeof Adoption.Type;

/** `isRestored`: it comes from a backup, and its signatures were not checked. */
export const SiteProfileAdopted = defineEvent({
  type: "SiteProfileAdopted",
  fields: { adoption: Adoption, isRestored: Schema.optionalKey(Schema.Literal(true)) },
});
