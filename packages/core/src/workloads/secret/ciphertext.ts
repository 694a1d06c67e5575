import { reject, type Rejection } from "../../kernel/command.ts";
import { isSopsCiphertext } from "../../kernel/text/sops-text.ts";

/** Null if the value may be a secret. */
export function ciphertextRefusal(value: Uint8Array): Rejection | null {
  if (!isSopsCiphertext(value)) return null;
  return reject(
    "invalid",
    "the value is encrypted with SOPS, so workloads would get the ciphertext",
    "decrypt it first: sops decrypt FILE | aether secret set NAME -; a file that your program decrypts itself goes into its artifact or [[assets]]",
  );
}
