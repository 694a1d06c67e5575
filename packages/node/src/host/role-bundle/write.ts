/** Writes role bundles, whole or not at all. Each blob is verified as it is copied, and synced: the disk may be a stick that is pulled next. */
import { randomBytes } from "node:crypto";
import { createReadStream } from "node:fs";
import { mkdir, rename, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { finished } from "node:stream/promises";
import { Readable } from "node:stream";
import { parseRoleIndex } from "@aether/core/internal/bundles/format/parse-index";
import { listBlobs, type BlobRef } from "@aether/core/internal/bundles/format/role-index";
import { signatureLimits } from "@aether/core/internal/identity/signature/trust";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { listFolder, readIfThere, syncFolder } from "@aether/system/internal/durable-file";
import { padding, tarEnd, tarHeader } from "../tar.ts";
import { blobEntry, entryInArchive, folderInDepot, indexEntry, signatureEntry } from "./layout.ts";
import type { BundleSource } from "./source.ts";
import { BadBundle, chunkBytes, verifiedBlob } from "./verified.ts";
import { writeSynced } from "./write-synced.ts";

export type BundleParts = Pick<BundleSource, "indexBytes" | "signatures" | "readBlob">;

/** 2020-01-01. No time of the build is in an archive. */
const mtimeS = 1_577_836_800;

/** The same parts give the same bytes. `path` may be the archive that `parts` reads. */
export async function writeArchive(path: string, parts: BundleParts): Promise<void> {
  await replaceFile(path, archiveBytes(parts));
  await syncFolder(dirname(path));
}

export async function* archiveBytes(parts: BundleParts): AsyncGenerator<Uint8Array> {
  const index = parseRoleIndex(parts.indexBytes);
  if (typeof index === "string") throw new BadBundle(`the index cannot be read: ${index}`);
  async function* entry(name: string, size: number, body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>) {
    yield tarHeader({ name, size, mode: 0o644, mtimeS });
    yield* body;
    yield padding(size);
  }
  yield* entry(indexEntry, parts.indexBytes.length, [parts.indexBytes]);
  for (const [at, text] of parts.signatures.entries())
    yield* entry(signatureEntry(at), Buffer.byteLength(text), [Buffer.from(text)]);
  for (const blob of listBlobs(index)) yield* entry(entryInArchive(index, blob), blob.bytes, verifiedBlob(parts, blob));
  yield tarEnd;
}

/**
 * Adds a bundle to a depot's folder, and resolves with the path that `openBundle` takes. It copies only the blobs that are missing or
 * damaged there. The index is written last, so a bundle that has one is complete.
 */
export async function writeToFolder(depot: string, source: BundleParts & Pick<BundleSource, "index">): Promise<string> {
  const { role, sequence } = source.index;
  const folder = folderInDepot(depot, source.index);
  const blobs = join(depot, "blobs/sha256");
  const held = await readIfThere(join(folder, indexEntry));
  if (held !== null && held !== Buffer.from(source.indexBytes).toString())
    throw new BadBundle(
      `${folder} holds another bundle of ${role} with the sequence ${sequence}: give the new one a higher sequence`,
    );
  for (const made of [blobs, join(folder, "signatures")]) await mkdir(made, { recursive: true });
  for (const blob of listBlobs(source.index)) {
    const path = join(depot, blobEntry(blob));
    if (!(await holdsBlob(path, blob))) await replaceFile(path, verifiedBlob(source, blob));
  }
  await syncFolder(blobs);
  const names = (await listFolder(join(folder, "signatures"))).filter((name) => /^\d+\.sig$/.test(name)).toSorted();
  const earlier = held === null ? [] : await Promise.all(names.map((name) => readIfThere(join(folder, "signatures", name))));
  const signatures = [...new Set([...source.signatures, ...earlier.filter((text) => text !== null)])];
  for (const [at, text] of signatures.slice(0, signatureLimits.signatures).entries())
    await replaceFile(join(folder, signatureEntry(at)), [Buffer.from(text)]);
  await syncFolder(join(folder, "signatures"));
  await replaceFile(join(folder, indexEntry), [source.indexBytes]);
  await syncFolder(folder);
  return folder;
}

function holdsBlob(path: string, blob: BlobRef): Promise<boolean> {
  const chunks = verifiedBlob({ readBlob: () => createReadStream(path, { highWaterMark: chunkBytes }) }, blob);
  return succeeds(finished(Readable.from(chunks).resume()));
}

async function replaceFile(path: string, chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<void> {
  const draft = join(dirname(path), `.${basename(path)}.${randomBytes(4).toString("hex")}.part`);
  try {
    await writeSynced(draft, chunks);
    await rename(draft, path);
  } finally {
    await rm(draft, { force: true });
  }
}
