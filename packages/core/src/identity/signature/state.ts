/** Who may sign releases and systems, and what they have signed. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { SignatureEvent } from "./events.ts";
import type { Endorsement, SignerPolicy } from "./signer-policy.ts";
import type { SentTrust, Trust } from "./trust.ts";

/** The id of the only row of `signerPolicies`. */
export const signersId = "current";
export const signerPolicies: Table<SignerPolicy> = { name: "signers" };
export const signerPolicyOf = (world: World): SignerPolicy | null => world.get(signerPolicies, signersId)?.row ?? null;

/** When a signer becomes valid or expires. It is valid through the whole second of `validBefore`. */
export const signerTimes = (world: World): readonly number[] =>
  (signerPolicyOf(world)?.signers ?? []).flatMap(({ validAfter = 0, validBefore = Infinity }) => [
    validAfter,
    validBefore + 1_000,
  ]);

/** The signatures and the exemption of each release or system. A row's id is the `subjectId`. */
export const endorsements: Table<Endorsement, "digest"> = {
  name: "signature",
  indexes: { digest: ({ subject }) => [subject.digest] },
};

export const trustInWorld = (world: World): Trust => ({
  policy: signerPolicyOf(world),
  endorsementOf: (id) => world.get(endorsements, id)?.row,
  subjectsOf: (digest) => world.by(endorsements, "digest", digest).map(({ row }) => row.subject),
});

/** All that a node needs to verify the file with this digest. */
export const trustToSend = (world: World, digest: string): SentTrust => ({
  policy: signerPolicyOf(world),
  endorsements: world.by(endorsements, "digest", digest).map(({ row }) => row),
});

export function evolveEndorsement(
  row: Endorsement | undefined,
  event: SignatureEvent,
  { actor }: EventContext,
): Endorsement | undefined {
  switch (event.type) {
    case "SubjectSigned":
      return { ...row, subject: event.subject, signatures: event.signatures };
    case "SubjectExempted":
      return { subject: event.subject, signatures: row?.signatures ?? [], exemptedBy: actor.name };
    case "SubjectForgotten":
      return undefined;
    default:
      throw foreignEvent("signature", event);
  }
}
