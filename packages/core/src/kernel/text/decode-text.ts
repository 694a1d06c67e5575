/**
 * Decodes the bytes of a file that a person wrote. UTF-8 and UTF-16 are read, with or without a byte-order mark. Anything else, such as an
 * old code page, is refused, and the fault says what the file seems to be. Line ends stay as they are: see {@link plainLines}.
 */

export type DecodedText = { readonly text: string } | { readonly fault: TextFault };

/** Words for a person. They hold no more of the file than one character: the file may hold a secret. */
export interface TextFault {
  /** 1-based; both 1 when the file as a whole is meant. The column counts bytes. */
  readonly line: number;
  readonly column: number;
  /** "this file is …". */
  readonly message: string;
  readonly remedy: string;
}

/** What people take for a text file and is none, by its first bytes. */
const signatures: readonly (readonly [start: string, what: string])[] = [
  ["{\\rtf", "an RTF document"],
  ["PK\u0003\u0004", "a ZIP archive or an office document"],
  ["%PDF-", "a PDF document"],
  ["\u001F\u008B", "compressed with gzip"],
  ["SQLite format 3\0", "a SQLite database"],
];

const fileFault = (message: string, remedy: string): DecodedText => ({ fault: { line: 1, column: 1, message, remedy } });
const saveAsUtf8 = "save it as UTF-8";
const startsWith = (bytes: Uint8Array, ...first: readonly number[]): boolean => first.every((byte, at) => bytes[at] === byte);

export function decodeText(bytes: Uint8Array): DecodedText {
  const first = new TextDecoder("latin1").decode(bytes.subarray(0, 16));
  const known = signatures.find(([start]) => first.startsWith(start));
  if (known !== undefined) return fileFault(`this file is ${known[1]}`, "save it as plain text, in UTF-8");
  // UTF-32 is tested before UTF-16, because its little-endian mark begins with that of UTF-16.
  if (startsWith(bytes, 0xff, 0xfe, 0, 0) || startsWith(bytes, 0, 0, 0xfe, 0xff))
    return fileFault("this file is UTF-32", saveAsUtf8);
  const wide = detectWideEncoding(bytes);
  if (wide !== null) return decodeWide(bytes, wide);
  const text = decodeStrictly("utf-8", bytes);
  return text === null ? { fault: legacyFault(bytes) } : { text };
}

/** Null when a byte sequence is not of that encoding. Drops the byte-order mark. */
function decodeStrictly(encoding: string, bytes: Uint8Array): string | null {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return null;
  }
}

type Wide = "utf-16le" | "utf-16be";

/**
 * Recognises UTF-16 by its byte-order mark, or else by its zero bytes. No text has a character 0, so many zeros that are all at even or all
 * at odd offsets are the high bytes of Latin letters.
 */
function detectWideEncoding(bytes: Uint8Array): Wide | null {
  if (startsWith(bytes, 0xff, 0xfe)) return "utf-16le";
  if (startsWith(bytes, 0xfe, 0xff)) return "utf-16be";
  const zeros = [0, 0];
  for (let at = bytes.indexOf(0); at >= 0; at = bytes.indexOf(0, at + 1)) zeros[at % 2]! += 1;
  const [even = 0, odd = 0] = zeros;
  if (even + odd < bytes.length / 4) return null;
  if (even === 0) return "utf-16le";
  return odd === 0 ? "utf-16be" : null;
}

function decodeWide(bytes: Uint8Array, encoding: Wide): DecodedText {
  const text = decodeStrictly(encoding, bytes);
  if (text !== null) return { text };
  return fileFault("this file is UTF-16 and damaged: it ends, or breaks, within a character", saveAsUtf8);
}

/**
 * Why bytes are not UTF-8. One or two letters above 127 amid plain ones are how Windows-1252 (and Latin-1, which it contains) writes
 * Western languages; more in a row are another alphabet, and which one the bytes do not tell.
 */
function legacyFault(bytes: Uint8Array): TextFault {
  const at = firstFault(bytes);
  const lineStart = bytes.lastIndexOf(10, at) + 1;
  const line = bytes.subarray(0, lineStart).reduce((count, byte) => count + (byte === 10 ? 1 : 0), 1);
  const place = { line, column: at - lineStart + 1 };
  if (bytes.includes(0))
    return { ...place, message: "this file is no text: it has zero bytes", remedy: "name the file that was meant" };
  const rest = new TextDecoder("windows-1252").decode(bytes.subarray(at)).split("\n", 1)[0] ?? "";
  // The five bytes that Windows-1252 leaves undefined are decoded as control characters.
  const western = !/[^\0-\u007F]{3}|[\u0080-\u009F]/.test(rest);
  if (!western) return { ...place, message: "this file is not UTF-8", remedy: saveAsUtf8 };
  return { ...place, message: `this file is Windows-1252, as its ${rest[0]} shows`, remedy: saveAsUtf8 };
}

/** The index of the first byte that begins no valid UTF-8 character, by binary search: a streaming decoder accepts any valid prefix. */
function firstFault(bytes: Uint8Array): number {
  const isValidPrefix = (length: number): boolean => {
    try {
      new TextDecoder("utf-8", { fatal: true }).decode(bytes.subarray(0, length), { stream: true });
      return true;
    } catch {
      return false;
    }
  };
  let validLength = 0;
  let invalidLength = bytes.length + 1;
  while (invalidLength - validLength > 1) {
    const middle = (validLength + invalidLength) >> 1;
    if (isValidPrefix(middle)) validLength = middle;
    else invalidLength = middle;
  }
  // Step back over an incomplete last character.
  while (decodeStrictly("utf-8", bytes.subarray(0, validLength)) === null) validLength -= 1;
  return validLength;
}

/** Converts line ends to "\n", and drops a trailing DOS end-of-file character. */
export function plainLines(text: string): string {
  const ended = text.trimEnd().endsWith("\u001A") ? text.slice(0, text.lastIndexOf("\u001A")) : text;
  return ended.replace(/\r\n?/g, "\n");
}
