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
 * it opens the files that a header names, and a machine's engine has written this header. `base` is that of a linked clone.
 */
export async function* readQcow2(file: FileHandle, sizeBytes: number, base?: FileHandle): Chunks {
  const layers = [...(base === undefined ? [] : [await openLayer(base, false)]), await openLayer(file, base !== undefined)];
  const buffer = Buffer.alloc(chunkBytes);
  for (let at = 0; at < sizeBytes; at += chunkBytes) {
    let isWritten = false;
    for (const overlay of layers) isWritten = (await overlay(buffer, at)) || isWritten;
    if (!isWritten) continue;
    yield [at / chunkBytes, buffer.subarray(0, Math.min(chunkBytes, sizeBytes - at))];
    buffer.fill(0);
  }
}

/** Resolves with a function that puts the image's own clusters of one chunk into `buffer`, and tells whether there are any. */
async function openLayer(file: FileHandle, hasBase: boolean) {
  const { clusterBytes, firstTableAt, sizeBytes } = await readQcow2Header(file, hasBase);
  const bytesOfTable = (clusterBytes / 8) * clusterBytes;
  let loaded: { readonly index: number; readonly table: Buffer | null } | undefined;
  async function readTable(index: number): Promise<Buffer | null> {
    const tableAt = (await readExactly(file, Buffer.alloc(8), firstTableAt + 8 * index)).readBigUInt64BE() & offsetMask;
    return tableAt === 0n ? null : readExactly(file, Buffer.alloc(clusterBytes), Number(tableAt));
  }
  return async (buffer: Buffer, at: number): Promise<boolean> => {
    if (at >= sizeBytes) return false;
    const index = Math.floor(at / bytesOfTable);
    if (loaded?.index !== index) loaded = { index, table: await readTable(index) };
    const first = (8 * (at % bytesOfTable)) / clusterBytes;
    const entries = loaded.table?.subarray(first, first + (8 * chunkBytes) / clusterBytes);
    if (entries === undefined || entries.every((byte) => byte === 0)) return false;
    for (let n = 0; n < entries.length / 8; n += 1) {
      const entry = entries.readBigUInt64BE(8 * n);
      if ((entry & compressedFlag) !== 0n) throw new Error("the image is compressed; rewrite it with qemu-img convert");
      if ((entry & (zeroFlag | offsetMask)) !== 0n) buffer.fill(0, n * clusterBytes, (n + 1) * clusterBytes);
      if ((entry & zeroFlag) === 0n && (entry & offsetMask) !== 0n)
        await file.read(buffer, n * clusterBytes, clusterBytes, Number(entry & offsetMask));
    }
    return true;
  };
}

/** It knows the images that Aether makes: no backing file but a base, no encryption and no feature that changes the tables. */
export async function readQcow2Header(file: FileHandle, mayHaveBase = false) {
  const header = parseQcow2Header(await readExactly(file, Buffer.alloc(80), 0));
  const { isQcow2, version, backingName, isEncrypted, incompatibleFeatures, clusterBytes } = header;
  const isPlain = (mayHaveBase || backingName.at === 0) && !isEncrypted && incompatibleFeatures === 0n;
  if (!isQcow2 || version !== 3 || !isPlain || clusterBytes < 4_096 || clusterBytes > chunkBytes)
    throw new Error("the image is no plain qcow2 image; see it with qemu-img check and qemu-img info");
  return header;
}

async function readExactly(file: FileHandle, buffer: Buffer, at: number): Promise<Buffer> {
  if ((await file.read(buffer, 0, buffer.length, at)).bytesRead < buffer.length) throw new Error("the qcow2 image is cut short");
  return buffer;
}
