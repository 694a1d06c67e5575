/** The text of a file that another file names, such as an `env_file`. */
import { plainLines } from "../../kernel/text/decode-text.ts";
import { decodeClearText } from "../../kernel/text/sops-text.ts";

/** The text with LF line ends, or why it cannot be read. */
export type IncludedText = string | { readonly cause: string; readonly hint?: string };

export function decodeIncluded(bytes: Uint8Array): IncludedText {
  const decoded = decodeClearText(bytes);
  return "text" in decoded ? plainLines(decoded.text) : { cause: decoded.fault.message, hint: decoded.fault.remedy };
}
