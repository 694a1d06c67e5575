import { viewKey } from "../../kernel/view-key.ts";
import type { Endorsement, SignerPolicy } from "./signer-policy.ts";

/** Who may sign releases and systems, under the id "current". All agents get it. */
export const signersInView = viewKey<SignerPolicy>("signers");
/** The signatures and the exemption of a release or a system, under its `subjectId`. All agents get them. */
export const signaturesInView = viewKey<Endorsement>("signature");
