/**
 * Recognises what SOPS has encrypted, in all of its formats (https://getsops.io/docs/#encryption-protocol). Ciphertext is valid text, so
 * without this check it would become a password that every reader of the repository knows.
 */
import { decodeText, type DecodedText, type TextFault } from "./decode-text.ts";

const valueStart = "ENC[AES256_GCM,";
const wholeValue = /^["']?ENC\[AES256_GCM,data:[^,]*,iv:[^,]+,tag:[^,]+,type:\w+\]["']?$/;

/** Where each format keeps its metadata. Only the top level counts: a text that has a SOPS file inside it, such as user data, is none. */
const metadataOfFormats = [
  /^sops_mac[ \t]*=/m, // dotenv
  /^["']?sops["']?[ \t]*:/m, // YAML
  /^\[sops\]/m, // INI
  /^(?:\t| {1,4})"sops"[ \t]*:/m, // JSON, also behind a comment
];
/** Of JSON in any layout. SOPS also writes JSON for a file of any other format, which it calls binary. */
const metadataOfJson = /"sops"\s*:\s*\{/;

export const sopsFault: TextFault = {
  line: 1,
  column: 1,
  message: "this file is encrypted with SOPS",
  remedy:
    "Aether decrypts only the *.sops.yaml and *.sops.json files of a git source. Put the values there, or: " +
    "sops decrypt FILE | aether secret set NAME -; a file that your program decrypts itself goes into its artifact or [[assets]]",
};

export const sopsValueHint = "decrypt it into a secret, and write ${secrets:NAME}; see docs/guides/workloads/secrets.md";

/** One value, copied out of a SOPS file. */
export const isSopsValue = (text: string): boolean => wholeValue.test(text.trim());

/** A whole file, or one value. The bytes may have any encoding that extends ASCII, or be UTF-16 or UTF-32. */
export function isSopsCiphertext(bytes: Uint8Array): boolean {
  const ascii = new TextDecoder("latin1").decode(bytes).replaceAll(/[^\t-\r -~]+/g, "");
  if (!ascii.includes(valueStart)) return false;
  if (ascii.trimStart().startsWith("{")) return metadataOfJson.test(ascii);
  return isSopsValue(ascii) || metadataOfFormats.some((metadata) => metadata.test(ascii));
}

/** `decodeText` for a file whose text is used as it is. */
export const decodeClearText = (bytes: Uint8Array): DecodedText =>
  isSopsCiphertext(bytes) ? { fault: sopsFault } : decodeText(bytes);
