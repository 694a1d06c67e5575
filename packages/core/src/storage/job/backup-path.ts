/**
 * Paths in backups. A file's name is any bytes, and commands, rows and JSON hold text. So a path is written with escapes: `\\` for a
 * backslash, `\n` and `\t`, and `\xHH` for another control character or a byte that is no UTF-8. In code its bytes are a latin1 string.
 */
const escapes: Readonly<Record<string, string>> = { "\\": "\\\\", "\n": "\\n", "\t": "\\t" };
const unescapes: Readonly<Record<string, string>> = { "\\": "\\", n: "\n", t: "\t" };

/** The well-formed sequences of RFC 3629 that are longer than one byte. */
const multiByte = [
  /[\xc2-\xdf][\x80-\xbf]/,
  /(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]/,
  /(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}/,
];
const notPlain = new RegExp(`${multiByte.map(({ source }) => source).join("|")}|[^ -\\[\\]-~]`, "g");

export function formatBackupPath(bytes: string): string {
  return bytes.replaceAll(notPlain, (found) => {
    const hex = found.split("").map((byte) => byte.charCodeAt(0).toString(16).padStart(2, "0"));
    const character = found.length > 1 ? decodeURIComponent(`%${hex.join("%")}`) : undefined;
    // A terminal would obey a control character, or hide a format character.
    if (character !== undefined && !/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u.test(character)) return character;
    return escapes[found] ?? `\\x${hex.join("\\x")}`;
  });
}

/** The bytes, without a slash at either end; "" is the top. Null if the path has ".." or a NUL. A backslash that begins no escape is itself. */
export function parseBackupPath(text: string): string | null {
  const bytes = bytesOf(text).replaceAll(/\\(?:x([0-9a-fA-F]{2})|([\\nt]))/g, (_all, hex?: string, letter?: string) =>
    hex === undefined ? (unescapes[letter ?? ""] ?? "") : String.fromCharCode(Number.parseInt(hex, 16)),
  );
  const parts = bytes.split("/").filter((part) => part !== "" && part !== ".");
  return parts.includes("..") || bytes.includes("\0") ? null : parts.join("/");
}

/** The UTF-8 bytes of a text that has no escapes. */
export const bytesOf = (text: string): string =>
  encodeURIComponent(text.toWellFormed()).replaceAll(/%(..)/g, (_all, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );

export const isBelow = (path: string, folder: string): boolean => folder === "" || path.startsWith(`${folder}/`);

/** One line of a listing. `path` has escapes, `mode` is octal, and `bytes` is null for anything but a file. */
export interface BackupFile {
  readonly path: string;
  /** `excluded`: a folder that the backup has left out. */
  readonly type: "file" | "folder" | "link" | "other" | "excluded";
  readonly bytes: number | null;
  readonly mode: string | null;
  readonly modifiedAt: number | null;
}
