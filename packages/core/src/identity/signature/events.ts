/** What happens to the list of signers, and to the signatures of releases and systems. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, listOf, matching, text, Timestamp } from "../../kernel/fields.ts";
import { digestPattern } from "../../kernel/grammar.ts";
import { parsePublicKey } from "./public-key.ts";
import { signatureCharsMax } from "./sshsig.ts";
import { namespaces, versionPattern } from "./subject.ts";
import { signatureLimits } from "./trust.ts";

const optional = Schema.optionalKey;
const Digest = matching(digestPattern, "sha256: and 64 hex digits");
const Line = matching(/^\P{C}{1,256}$/u, "1 to 256 characters without control characters");

const Key = text(4_096).check(
  Schema.makeFilter((written) => {
    const key = parsePublicKey(written);
    if (typeof key === "string") return `Expected a public key of SSH, but ${key}`;
    return key.text === written ? undefined : "Expected a public key as ssh-keygen writes it";
  }),
);

export const Signer = Schema.Struct({
  principals: Line,
  key: Key,
  namespaces: optional(Line),
  validAfter: optional(Timestamp),
  validBefore: optional(Timestamp),
});

export const SignerPolicy = Schema.Struct({
  signers: listOf(Signer, signatureLimits.signers),
  threshold: between(1, signatureLimits.threshold),
});

export const Subject = Schema.Struct({
  namespace: Schema.Literals(namespaces),
  digest: Digest,
  version: optional(matching(versionPattern, "a release's id, or a build time")),
  manifest: optional(Digest),
});

export const Signature = text(signatureCharsMax);
export const Signed = Schema.Struct({ subject: Subject, signatures: listOf(Signature, signatureLimits.signatures) });

export const SignersSet = defineEvent({ type: "SignersSet", fields: { policy: SignerPolicy } });
export const SignersRemoved = defineEvent({ type: "SignersRemoved", fields: {} });

/** `signatures`: all signatures that the subject has now. `signer`: who made the new one; null in a restore. */
export const SubjectSigned = defineEvent({
  type: "SubjectSigned",
  fields: { ...Signed.fields, signer: Schema.NullOr(Line) },
});
/** An admin lets it run without signatures. */
export const SubjectExempted = defineEvent({
  type: "SubjectExempted",
  fields: { subject: Subject, reason: text(512) },
});
export const SubjectForgotten = defineEvent({ type: "SubjectForgotten", fields: {} });

export const signersEvents = [SignersSet, SignersRemoved];
export const signatureEvents = [SubjectSigned, SubjectExempted, SubjectForgotten];
export type SignatureEvent = EventOf<(typeof signatureEvents)[number]>;
