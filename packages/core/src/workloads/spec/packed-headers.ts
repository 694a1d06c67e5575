/**
 * The tar headers of a packed folder, for the command, the members and the dashboard: ustar, with a pax header for a path or link that
 * ustar cannot hold. They are part of the folder's digest, so no byte of them may change.
 */
export interface PackedHeader {
  readonly path: string;
  readonly type: "file" | "folder" | "link";
  readonly mode: number;
  readonly bytes: number;
  /** Of a link, and otherwise empty. */
  readonly target: string;
  /** A packed folder has no times. */
  readonly changedAtS?: number;
}

type Bytes = Uint8Array<ArrayBuffer>;

const blockBytes = 512;
const nameBytesMax = 100;
const prefixBytesMax = 155;
const typeFlags = { file: "0", link: "2", folder: "5", pax: "x" };
const encoder = new TextEncoder();

/** It ends the archive. */
export const endOfArchive: Bytes = new Uint8Array(2 * blockBytes);

/** What follows a content of so many bytes. */
export const paddingAfter = (bytes: number): Bytes => endOfArchive.subarray(0, (blockBytes - (bytes % blockBytes)) % blockBytes);

/** What precedes an entry's content. */
export function packedHeaders({ path, type, mode, bytes, target, changedAtS = 0 }: PackedHeader): Bytes[] {
  let cut = -1;
  while (path.length - cut - 1 > nameBytesMax && path.includes("/", cut + 1)) cut = path.indexOf("/", cut + 1);
  const name = path.slice(cut + 1);
  const prefix = path.slice(0, Math.max(0, cut));
  const pathFits = !/\P{ASCII}/u.test(path) && name.length <= nameBytesMax && prefix.length <= prefixBytesMax;
  const targetFits = target === "" || encoder.encode(target).length <= nameBytesMax;
  if (pathFits && targetFits) return [ustarHeader({ name, prefix, flag: typeFlags[type], mode, bytes, target, changedAtS })];

  const records = encoder.encode(paxRecord("path", path) + (target === "" ? "" : paxRecord("linkpath", target)));
  const placeholder = { name: "PaxHeader", prefix: "", mode, changedAtS, target: target === "" ? "" : "PaxHeader" };
  return [
    ustarHeader({ ...placeholder, flag: typeFlags.pax, bytes: records.length }),
    records,
    paddingAfter(records.length),
    ustarHeader({ ...placeholder, flag: typeFlags[type], bytes }),
  ];
}

/** A record begins with its length, which counts its own digits. */
function paxRecord(key: string, value: string): string {
  const line = ` ${key}=${value}\n`;
  const bytes = encoder.encode(line).length;
  return `${bytes + String(bytes + String(bytes).length).length}${line}`;
}

const octal = (value: number, digits: number): string => `${value.toString(8).padStart(digits, "0")} `;

function writeAscii(block: Bytes, offset: number, text: string): void {
  for (let at = 0; at < text.length; at++) block[offset + at] = text.codePointAt(at) ?? 0;
}

/** Owner, group and device are zero. The checksum counts its own eight bytes as spaces. */
const blankHeader = new Uint8Array(blockBytes);
for (const offset of [108, 116, 329, 337]) writeAscii(blankHeader, offset, octal(0, 6));
writeAscii(blankHeader, 148, " ".repeat(8));
writeAscii(blankHeader, 257, "ustar\u000000");

function ustarHeader(fields: Omit<Required<PackedHeader>, "path" | "type"> & Record<"name" | "prefix" | "flag", string>): Bytes {
  const block = blankHeader.slice();
  writeAscii(block, 0, fields.name);
  writeAscii(block, 100, octal(fields.mode, 6));
  if (fields.bytes < 8 ** 11) writeAscii(block, 124, octal(fields.bytes, 11));
  else {
    // As GNU tar does: the byte 0x80, and then the number in binary.
    block[124] = 0x80;
    new DataView(block.buffer).setBigUint64(128, BigInt(fields.bytes));
  }
  writeAscii(block, 136, octal(fields.changedAtS, 11));
  writeAscii(block, 156, fields.flag);
  if (fields.target !== "") block.set(encoder.encode(fields.target), 157);
  writeAscii(block, 345, fields.prefix);
  let checksum = 0;
  for (let at = 0; at < blockBytes; at++) checksum += block[at] ?? 0;
  writeAscii(block, 148, `${octal(checksum, 6)}\0`);
  return block;
}
