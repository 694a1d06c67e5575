/** Reads the blocks of an older system that this machine has. */
import { open, type FileHandle } from "node:fs/promises";
import type { SystemPart } from "@aether/core/internal/metal/system-artifact/manifest";
import { readPieces } from "../../../host/system-artifact/blocks.ts";

type Extent = readonly [start: number, bytes: number];

/**
 * Only the start of a root partition is scanned, up to this many times the new root's size: the installed image was written there, and the
 * partition may have terabytes.
 */
const rootScanFactor = 2;
const sectionHeaderBytes = 40;

/** `bytes`: the size of the new part. It ends where the file cannot be read, since members have every block too. */
export async function* readLocalPieces(path: string, part: SystemPart, bytes: number): AsyncGenerator<Buffer> {
  let file: FileHandle | undefined;
  try {
    file = await open(path);
    const extents: readonly Extent[] = part === "boot" ? await readSections(file) : [[0, rootScanFactor * bytes]];
    for (const extent of extents) yield* readPieces(file, ...extent);
  } catch {
    return;
  } finally {
    await file?.close();
  }
}

/** A UKI may have its kernel at any multiple of 512 bytes. The offsets are those of Microsoft's "PE Format". */
async function readSections(file: FileHandle): Promise<readonly Extent[]> {
  const { buffer: head } = await file.read(Buffer.alloc(4_096), 0, 4_096, 0);
  const coff = head.readUInt32LE(0x3c) + 4;
  const table = coff + 20 + head.readUInt16LE(coff + 16);
  return Array.from({ length: head.readUInt16LE(coff + 2) }, (_, section) => {
    const at = table + section * sectionHeaderBytes;
    return [head.readUInt32LE(at + 20), head.readUInt32LE(at + 16)];
  });
}
