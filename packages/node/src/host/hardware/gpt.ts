/** Reads a GUID partition table: UEFI specification 2.10, section 5.3. */
import { crc32 } from "node:zlib";

/** Fewer bytes where the disk ends. */
export type ReadAt = (offset: number, bytes: number) => Promise<Buffer>;

export interface Partition {
  readonly number: number;
  /** In bytes, like `bytes`. */
  readonly start: number;
  readonly bytes: number;
  /** GUIDs, in lower case. */
  readonly type: string;
  readonly uuid: string;
  readonly name: string;
  readonly attributes: bigint;
}

export interface Gpt {
  readonly uuid: string;
  readonly partitions: readonly Partition[];
}

export const espType = "c12a7328-f81f-11d2-ba4b-00a0c93ec93b";
export const isEsp = ({ type }: Partition): boolean => type === espType || type === "ef";

const entriesBytesMax = 1 << 20;

/** The table whose header is in this sector. Null if there is none, or its checksums are wrong. */
export async function readGpt(read: ReadAt, sectorBytes: number, headerSector = 1): Promise<Gpt | null> {
  const header = await read(headerSector * sectorBytes, sectorBytes);
  if (header.length < 92 || header.toString("latin1", 0, 8) !== "EFI PART") return null;
  const summed = Buffer.from(header.subarray(0, Math.max(92, header.readUInt32LE(12)))).fill(0, 16, 20);
  if (crc32(summed) !== header.readUInt32LE(16)) return null;
  const first = Number(header.readBigUInt64LE(72));
  const count = header.readUInt32LE(80);
  const entryBytes = header.readUInt32LE(84);
  if (entryBytes < 128 || count * entryBytes > entriesBytesMax || !Number.isSafeInteger(first * sectorBytes)) return null;
  const entries = await read(first * sectorBytes, count * entryBytes);
  if (entries.length < count * entryBytes || crc32(entries) !== header.readUInt32LE(88)) return null;
  const partitions = Array.from({ length: count }, (_, at) =>
    parsePartition(entries.subarray(at * entryBytes), at + 1, sectorBytes),
  );
  return {
    uuid: guidText(header.subarray(56, 72)),
    partitions: partitions.filter(
      ({ type, start, bytes }) => /[^0-]/.test(type) && bytes > 0 && Number.isSafeInteger(start + bytes),
    ),
  };
}

function parsePartition(entry: Buffer, number: number, sectorBytes: number): Partition {
  const first = Number(entry.readBigUInt64LE(32));
  const last = Number(entry.readBigUInt64LE(40));
  return {
    number,
    start: first * sectorBytes,
    bytes: (last - first + 1) * sectorBytes,
    type: guidText(entry.subarray(0, 16)),
    uuid: guidText(entry.subarray(16, 32)),
    name: entry.toString("utf16le", 56, 128).split("\0")[0] ?? "",
    attributes: entry.readBigUInt64LE(48),
  };
}

/** The first three fields of a GUID are stored little-endian. */
function swapped(guid: Buffer): Buffer {
  const bytes = Buffer.from(guid);
  bytes.subarray(0, 4).swap32();
  bytes.subarray(4, 8).swap16();
  return bytes;
}

export const guidText = (bytes: Buffer): string =>
  swapped(bytes)
    .toString("hex")
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");

export const guidBytes = (text: string): Buffer => swapped(Buffer.from(text.replaceAll("-", ""), "hex"));
