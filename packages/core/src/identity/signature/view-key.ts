import { viewKey } from "../../kernel/view-key.ts";
import type { Endorsement, SignerPolicy } from "./signer-policy.ts";

export const signersInView = viewKey<SignerPolicy>("signers");
export const signaturesInView = viewKey<Endorsement>("signature");
