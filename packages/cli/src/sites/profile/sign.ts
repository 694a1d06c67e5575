/** `aether site profile sign`. */
import { parseSignature, splitSignatures } from "@aether/core/internal/identity/signature/sshsig";
import { signatureLimits } from "@aether/core/internal/identity/signature/trust";
import { profileNamespace } from "@aether/core/internal/sites/profile/file";
import { signedForms } from "@aether/core/internal/sites/profile/signers";
import { writeAtomically } from "@aether/system/internal/durable-file";
import type { Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readTextIfThere } from "../../base/terminal/text-file.ts";
import { signWithKey } from "../../identity/signing/ssh-keygen.ts";
import { loadProfile } from "./files.ts";

export const run: Run = async (call, shell) => {
  const path = call.arg("file");
  if (path === "-") throw usage("the signature goes beside the profile, so that must be a file", "name the file");
  const { text, profile } = await loadProfile(path);
  const file = `${path}.sig`;
  const earlier = splitSignatures((await readTextIfThere(file, { what: "the signatures" })) ?? "");
  const added = await signWithKey(call.text("key") ?? "", profileNamespace, text, shell);
  const byKey = [...earlier, added].flatMap((block) => {
    const signature = parseSignature(block);
    const isValid = typeof signature !== "string" && signedForms(text).some((form) => signature.signs(profileNamespace, form));
    return isValid ? [[signature.key.fingerprint, `${block.trim()}\n`] as const] : [];
  });
  const kept = [...new Map(byKey)].slice(-signatureLimits.signatures);
  await writeAtomically(file, kept.map(([, block]) => block).join(""));
  const { name, version } = profile;
  const keys = kept.map(([key]) => key);
  printResult(call, shell, { file, name, version, keys }, `${file} signs version ${version} of ${name} with ${keys.join(", ")}`);
  return exit.done;
};
