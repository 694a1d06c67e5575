/** Makes the artifact of a system (docs/internals/metal.md). */
import { createHash } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { open, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { constants, createZstdCompress, zstdCompressSync } from "node:zlib";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { blockBytes, systemEntries, type SystemManifest } from "@aether/core/internal/metal/system-artifact/manifest";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { hashBlock, pieceBytes, readPieces } from "./blocks.ts";

const zstdOptions = { chunkSize: pieceBytes, params: { [constants.ZSTD_c_checksumFlag]: 1 } };
const tarMs = 1_800_000;

/** Turns `boot.efi` and `root.ext4` in `folder` into `aether-system.tar` there, and returns its path. */
export async function packSystem(folder: string, about: Pick<SystemManifest, "kernel" | "builtAt" | "trial">): Promise<string> {
  const image = join(folder, "root.ext4");
  const boot = await indexFile(join(folder, systemEntries.boot));
  const root = await indexFile(image);
  const index = Buffer.concat([...boot.hashes, ...root.hashes]);
  const manifest: SystemManifest = {
    format: 1,
    ...about,
    bootBytes: boot.bytes,
    bootDigest: boot.digest,
    rootBytes: root.bytes,
    rootDigest: root.digest,
    indexDigest: digestOf(index),
  };
  await writeFile(join(folder, systemEntries.manifest), `${JSON.stringify(manifest)}\n`);
  await writeFile(join(folder, systemEntries.index), zstdCompressSync(index, zstdOptions));
  // One frame, which is all that every image's installer is known to read.
  await pipeline(
    createReadStream(image, { highWaterMark: pieceBytes }),
    createZstdCompress(zstdOptions),
    createWriteStream(join(folder, systemEntries.root)),
  );
  await rm(image);
  const options = ["--format=ustar", "--owner=0", "--group=0", "--remove-files", "-cf", "aether-system.tar"];
  const { error } = await runToEnd("tar", [...options, ...Object.values(systemEntries)], { cwd: folder, timeout: tarMs });
  if (error !== null) throw error;
  return join(folder, "aether-system.tar");
}

async function indexFile(path: string): Promise<{ bytes: number; digest: string; hashes: readonly Buffer[] }> {
  const file = await open(path);
  try {
    const { size } = await file.stat();
    const whole = createHash("sha256");
    const hashes: Buffer[] = [];
    for await (const piece of readPieces(file, 0, size)) {
      whole.update(piece.subarray(0, size - hashes.length * pieceBytes));
      const texts = Array.from({ length: piece.length / blockBytes }, (_, block) => hashBlock(piece, block * blockBytes));
      hashes.push(Buffer.from(texts.join(""), "latin1"));
    }
    return { bytes: size, digest: `sha256:${whole.digest("hex")}`, hashes };
  } finally {
    await file.close();
  }
}
