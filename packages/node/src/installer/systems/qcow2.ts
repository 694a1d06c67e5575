/** Reads a qcow2 image: docs/interop/qcow2.rst of QEMU. */
import { constants, inflateRawSync, zstdDecompressSync } from "node:zlib";
import type { ReadAt } from "../../host/hardware/gpt.ts";
import { InstallFault } from "../fault.ts";

export interface Qcow2 {
  /** The size of the virtual disk. */
  readonly bytes: number;
  readonly clusterBytes: number;
  readonly tableOffset: number;
  readonly tableEntries: number;
  readonly isZstd: boolean;
}

const offsetMask = 0x00_ff_ff_ff_ff_ff_fe_00n;
const features = { dirty: 1n, compressionType: 8n };
const tableEntriesMax = 1 << 22;

/** A frame of Zstandard has at least nine bytes (RFC 8878). */
const clustersInSectorMax = 64;

const unreadable = (why: string): InstallFault =>
  new InstallFault(`the qcow2 image ${why}`, "make a plain one with: qemu-img convert -c -O qcow2 OLD NEW");

/** Null for another format. */
export function parseQcow2(head: Buffer): Qcow2 | null {
  if (head.length < 112 || head.toString("latin1", 0, 4) !== "QFI\xfb") return null;
  const version = head.readUInt32BE(4);
  const clusterBits = head.readUInt32BE(20);
  const tableEntries = head.readUInt32BE(36);
  if (version !== 2 && version !== 3) throw unreadable(`has version ${version}`);
  if (head.readBigUInt64BE(8) !== 0n) throw unreadable("needs a backing file");
  if (head.readUInt32BE(32) !== 0) throw unreadable("is encrypted");
  const required = version === 3 ? head.readBigUInt64BE(72) : 0n;
  if ((required & ~(features.dirty | features.compressionType)) !== 0n)
    throw unreadable("is marked corrupt, or uses a data file or subclusters");
  const bytes = Number(head.readBigUInt64BE(24));
  const tableOffset = Number(head.readBigUInt64BE(40));
  const clusterBytes = 2 ** clusterBits;
  const isIntact = clusterBits >= 9 && clusterBits <= 21 && tableEntries <= tableEntriesMax && Number.isSafeInteger(tableOffset);
  if (!isIntact || bytes > (tableEntries * clusterBytes ** 2) / 8) throw unreadable("has a damaged header");
  return { bytes, clusterBytes, tableOffset, tableEntries, isZstd: (required & features.compressionType) !== 0n };
}

/** The disk's bytes from first to last, a cluster at a time. */
export async function* qcow2Clusters(image: Qcow2, read: ReadAt): AsyncGenerator<Buffer> {
  const { bytes, clusterBytes } = image;
  const exactly = async (offset: number, length: number): Promise<Buffer> => {
    const found = await read(offset, length);
    if (found.length < length) throw unreadable("points past its end");
    return found;
  };
  const zeros = Buffer.alloc(clusterBytes);
  const firstLevel = await exactly(image.tableOffset, image.tableEntries * 8);
  const perTable = clusterBytes / 8;
  let table: Buffer = zeros;
  for (let cluster = 0; cluster * clusterBytes < bytes; cluster++) {
    if (cluster % perTable === 0) {
      const offset = Number(firstLevel.readBigUInt64BE((cluster / perTable) * 8) & offsetMask);
      table = offset === 0 ? zeros : await exactly(offset, clusterBytes);
    }
    const entry = table.readBigUInt64BE((cluster % perTable) * 8);
    const offset = Number(entry & offsetMask);
    const length = Math.min(clusterBytes, bytes - cluster * clusterBytes);
    // In a second-level entry, bit 62 marks a compressed cluster, and bit 0 one that reads as zeros.
    if (((entry >> 62n) & 1n) === 1n) yield (await compressed(image, read, entry)).subarray(0, length);
    else yield offset === 0 || (entry & 1n) === 1n ? zeros.subarray(0, length) : await exactly(offset, length);
  }
}

async function compressed({ clusterBytes, isZstd }: Qcow2, read: ReadAt, entry: bigint): Promise<Buffer> {
  const offsetBits = 62 - (Math.log2(clusterBytes) - 8);
  const offset = Number(BigInt.asUintN(offsetBits, entry));
  const sectors = Number(BigInt.asUintN(62, entry) >> BigInt(offsetBits)) + 1;
  try {
    // The last sector may go on with the next clusters. Deflate ends with its first stream. Zstandard decodes them too, the last in part.
    const packed = await read(offset, sectors * 512 - (offset % 512));
    const chunkSize = clusterBytes + 64;
    const zstd = { chunkSize, maxOutputLength: clusterBytes * clustersInSectorMax, finishFlush: constants.ZSTD_e_flush };
    const cluster = isZstd
      ? zstdDecompressSync(packed, zstd).subarray(0, clusterBytes)
      : inflateRawSync(packed, { chunkSize, maxOutputLength: clusterBytes, finishFlush: constants.Z_SYNC_FLUSH });
    if (cluster.length === clusterBytes) return cluster;
  } catch {
    // The error below covers this case.
  }
  throw unreadable(`has a damaged cluster at byte ${offset}`);
}
