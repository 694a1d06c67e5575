/** Decodes the bytes of a file that a person wrote: UTF-8, or UTF-16 with its byte-order mark. Line ends stay as they are: see {@link plainLines}. */

export type DecodedText = { readonly text: string } | { readonly fault: TextFault };

/** Words for a person. They hold nothing of the file, which may hold a secret. */
export interface TextFault {
  /** 1-based; both 1 when the file as a whole is meant. */
  readonly line: number;
  readonly column: number;
  /** "this file is …". */
  readonly message: string;
  readonly remedy: string;
}

/** By the first byte of the mark. Neither value occurs in UTF-8. */
const markedEncodings: Readonly<Record<number, string>> = { 0xff: "utf-16le", 0xfe: "utf-16be" };

export function decodeText(bytes: Uint8Array): DecodedText {
  const encoding = markedEncodings[bytes[0] ?? 0] ?? "utf-8";
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    // UTF-32 and UTF-16 without a mark decode without an error, but into zeros that no text has.
    return text.includes("\0") ? faultAt(text, "\0") : { text };
  } catch {
    return faultAt(new TextDecoder(encoding).decode(bytes), "\uFFFD");
  }
}

function faultAt(text: string, character: string): DecodedText {
  const linesBefore = plainLines(text.slice(0, text.indexOf(character))).split("\n");
  const line = linesBefore.length;
  const column = 1 + (linesBefore.at(-1) ?? "").length;
  return { fault: { line, column, message: "this file is not text in UTF-8", remedy: "save it as plain text, in UTF-8" } };
}

/** Converts line ends to "\n", and drops a trailing DOS end-of-file character. */
export function plainLines(text: string): string {
  const ended = text.trimEnd().endsWith("\u001A") ? text.slice(0, text.lastIndexOf("\u001A")) : text;
  return ended.replace(/\r\n?/g, "\n");
}
