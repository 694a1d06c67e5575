/** A profile is signed as a whole file, by the cluster's signers, in a namespace of its own. */
import { signerPolicyOf } from "../../identity/signature/state.ts";
import { checkSignature } from "../../identity/signature/trust.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import type { Adoption } from "./events.ts";
import { plainProfile, profileNamespace } from "./file.ts";

/** ssh-keygen signs a file's bytes, and on Windows these have other line ends, and perhaps a byte order mark. */
export const signedForms = (plain: string): readonly string[] =>
  [plain, plain.replaceAll("\n", "\r\n")].flatMap((form) => [form, `\uFEFF${form}`]);

/** The principals who have signed it, if they are enough at `now`. */
export function checkSigners(
  world: World,
  { text, signatures }: Pick<Adoption, "text" | "signatures">,
  now: number,
): readonly string[] | Rejection {
  const policy = signerPolicyOf(world);
  if (policy === null)
    return reject("conflict", "a profile must be signed, and this site has no signers", "first: aether cluster signer set FILE");
  const plain = plainProfile(text);
  const verdicts = signatures.map((signature) => {
    const check = (form: string) => checkSignature(policy, profileNamespace, form, signature, now);
    const all = signedForms(plain).map(check);
    return all.find((verdict) => typeof verdict !== "string" || !verdict.endsWith("signed something else")) ?? check(plain);
  });
  const signers = new Map(
    verdicts.flatMap((verdict) => (typeof verdict === "string" ? [] : [[verdict.key, verdict.principals]])),
  );
  if (signers.size >= policy.threshold) return [...signers.values()];
  const faults = [...new Set(verdicts.filter((verdict) => typeof verdict === "string"))].slice(0, 3).join("; ");
  return reject(
    "forbidden",
    `the profile has ${signers.size} of the ${policy.threshold} valid signatures that it needs${faults && ` (${faults})`}`,
    "sign it: aether site profile sign FILE --key KEY",
  );
}
