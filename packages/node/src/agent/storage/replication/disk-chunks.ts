/** Reads a machine's disk in the chunks of a copy. The bytes of a chunk are valid until the next is asked for. */
import type { FileHandle } from "node:fs/promises";
import { parseQcow2Header } from "../drivers/disk-head.ts";
import { chunkBytes } from "./listing.ts";

export type Chunks = AsyncIterable<readonly [index: number, bytes: Buffer]>;

/** All chunks of a raw file or a device. What lies beyond its end reads as zeros. */
export async function* readRaw(file: FileHandle, sizeBytes: number): Chunks {
  const buffer = Buffer.allocUnsafe(chunkBytes);
  for (let at = 0; at < sizeBytes; at += chunkBytes) {
    const bytes = buffer.subarray(0, Math.min(chunkBytes, sizeBytes - at));
    bytes.fill(0, (await file.read(bytes, 0, bytes.length, at)).bytesRead);
    yield [at / chunkBytes, bytes];
  }
}

/** Of a table's entry: where the cluster is, and the flags that it reads as zeros and that it is compressed. */
const offsetMask = 0xff_ff_ff_ff_ff_fe_00n;
const zeroFlag = 1n;
const compressedFlag = 1n << 62n;

/**
 * The chunks of a qcow2 image to which anything was written, zeros too (QEMU's docs/interop/qcow2). `qemu-img map` would tell them, but
 * it opens the files that a header names, and a machine's engine has written this header.
 */
export async function* readQcow2(file: FileHandle, sizeBytes: number): Chunks {
  const { clusterBytes, firstTableAt } = await readQcow2Header(file);
  const buffer = Buffer.allocUnsafe(chunkBytes);
  const bytesOfTable = (clusterBytes / 8) * clusterBytes;
  for (let start = 0; start < sizeBytes; start += bytesOfTable) {
    const tableAt =
      (await readExactly(file, Buffer.alloc(8), firstTableAt + 8 * (start / bytesOfTable))).readBigUInt64BE() & offsetMask;
    if (tableAt === 0n) continue;
    const table = await readExactly(file, Buffer.alloc(clusterBytes), Number(tableAt));
    for (let at = start; at < Math.min(sizeBytes, start + bytesOfTable); at += chunkBytes) {
      const entries = table.subarray((8 * (at - start)) / clusterBytes, (8 * (at - start + chunkBytes)) / clusterBytes);
      if (entries.every((byte) => byte === 0)) continue;
      buffer.fill(0);
      for (let n = 0; n < entries.length / 8; n += 1) {
        const entry = entries.readBigUInt64BE(8 * n);
        if ((entry & compressedFlag) !== 0n) throw new Error("the image is compressed; rewrite it with qemu-img convert");
        if ((entry & zeroFlag) === 0n && (entry & offsetMask) !== 0n)
          await file.read(buffer, n * clusterBytes, clusterBytes, Number(entry & offsetMask));
      }
      yield [at / chunkBytes, buffer.subarray(0, Math.min(chunkBytes, sizeBytes - at))];
    }
  }
}

/** It knows the images that Aether makes: no backing file, no encryption and no feature that changes the tables. */
export async function readQcow2Header(file: FileHandle) {
  const header = parseQcow2Header(await readExactly(file, Buffer.alloc(80), 0));
  const { isQcow2, version, backingName, isEncrypted, incompatibleFeatures, clusterBytes } = header;
  const isPlain = backingName.at === 0 && !isEncrypted && incompatibleFeatures === 0n;
  if (!isQcow2 || version !== 3 || !isPlain || clusterBytes < 4_096 || clusterBytes > chunkBytes)
    throw new Error("the image is no plain qcow2 image; see it with qemu-img check and qemu-img info");
  return header;
}

async function readExactly(file: FileHandle, buffer: Buffer, at: number): Promise<Buffer> {
  if ((await file.read(buffer, 0, buffer.length, at)).bytesRead < buffer.length) throw new Error("the qcow2 image is cut short");
  return buffer;
}
