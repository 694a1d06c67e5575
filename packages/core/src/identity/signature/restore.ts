/** A new cluster gets the signers and signatures of its backup. A restore into a running one never takes trust away, nor changes it. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import type { BackupCodec } from "../../kernel/noun.ts";
import { tooManySubjects } from "./decide.ts";
import * as events from "./events.ts";
import { endorsements, signersId } from "./state.ts";
import { subjectId } from "./subject.ts";
import { signatureLimits } from "./trust.ts";
import type { Endorsement, SignerPolicy } from "./signer-policy.ts";

export const signersBackup: BackupCodec<SignerPolicy> = {
  folder: "signers",
  v: 1,
  upcast: {},
  wanted: (row) => row,
  row: (wanted) => wanted as SignerPolicy,
  restore: (id, now, wanted) => {
    if (isSameJson(now, wanted)) return [];
    // An old backup may hold a key that was lost since.
    if (now !== undefined || id !== signersId)
      return "signers are not changed by a restore: aether cluster signer set FILE does it";
    return decoded(events.SignerPolicy, wanted, (policy) => [events.SignersSet.of(id, { policy })]);
  },
};

/** A signature proves itself, so anybody may bring it back. An exemption does not, and is never restored. */
export const signaturesBackup: BackupCodec<Endorsement> = {
  folder: "signatures",
  v: 1,
  upcast: {},
  wanted: ({ subject, signatures }) => ({ subject, signatures }),
  observed: ({ subject: _subject, signatures: _signatures, ...observed }) => observed,
  row: (wanted, observed) => ({ ...(wanted as Endorsement), ...(observed as object) }),
  restore: (id, now, wanted) => {
    if (wanted === undefined) return "signatures are not removed by a restore";
    return decoded(events.Signed, wanted, ({ subject, signatures: restored }) => {
      if (id !== subjectId(subject)) return "its id is not that of its statement";
      const signatures = [...new Set([...(now?.signatures ?? []), ...restored])].slice(0, signatureLimits.signatures);
      return isSameJson(signatures, now?.signatures) ? [] : [events.SubjectSigned.of(id, { subject, signatures, signer: null })];
    });
  },
  check: (_before, after) => (after.count(endorsements) > signatureLimits.subjects ? tooManySubjects : null),
};
