import { bundleNamespace } from "@aether/core/internal/bundles/format/parse-index";
import { checkSignature } from "@aether/core/internal/identity/signature/trust";
import type { Signer, SignerPolicy } from "@aether/core/internal/identity/signature/signer-policy";
import type { BundleSource } from "./source.ts";

type Signed = Pick<BundleSource, "index" | "indexBytes" | "signatures">;

/** Null when enough different signers have signed exactly this index. Otherwise why not, and the next step. `now`: Unix milliseconds. */
export function verifyIndex(source: Signed, policy: SignerPolicy, now: number): string | null {
  const verdicts = checkSignatures(source, policy, now);
  const keys = new Set(verdicts.flatMap((verdict) => (typeof verdict === "string" ? [] : verdict.key)));
  if (keys.size >= Math.max(1, policy.threshold)) return null;
  const faults = [...new Set(verdicts.filter((verdict) => typeof verdict === "string"))].slice(0, 3);
  const tooFew =
    policy.threshold <= 1 ? "has no valid signature" : `has ${keys.size} of the ${policy.threshold} signatures that it needs`;
  const why = `${verdicts.length === 0 ? "is not signed" : tooFew}${faults.length === 0 ? "" : ` (${faults.join("; ")})`}`;
  return `the role bundle ${source.index.role} ${source.index.version} ${why}; to sign it: aether bundle sign FILE --key KEY`;
}

/** For each signature its signer, or why it does not count. */
export const checkSignatures = (source: Signed, policy: SignerPolicy, now: number): readonly (Signer | string)[] =>
  source.signatures.map((text) => checkSignature(policy, bundleNamespace, source.indexBytes, text, now));
