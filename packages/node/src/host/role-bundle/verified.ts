/** The bytes of a role bundle, checked against its index. What they yield counts only once they have ended without an error. */
import { createHash } from "node:crypto";
import { pipeline, Readable } from "node:stream";
import { createZstdDecompress } from "node:zlib";
import { blobOf, type BlobRef, type BundleFile } from "@aether/core/internal/bundles/format/role-index";
import { errnoOf } from "@aether/system/internal/durable-file";
import type { BundleSource } from "./source.ts";

/** The bytes are not those of a role bundle, or not those that its index names. Errors of the disk or the network are not this. */
export class BadBundle extends Error {
  override readonly name = "BadBundle";
}

/** Each chunk goes to a thread and back for its read, for zstd and for its write. On a busy host, small ones wait more than they work. */
export const chunkBytes = 1 << 20;

type Blobs = Pick<BundleSource, "readBlob">;

export const verifiedBlob = (source: Blobs, blob: BlobRef): AsyncIterable<Uint8Array> =>
  verified(source.readBlob(blob, 0), blob, `the blob ${blob.digest.slice(7, 19)}`);

export async function* verifiedContent(source: Blobs, file: BundleFile, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
  const stored = verified(source.readBlob(blobOf(file), 0, signal), blobOf(file), file.name);
  if (file.zstd === undefined) return yield* stored;
  const unpacked = createZstdDecompress({ chunkSize: chunkBytes });
  // An error of either stream reaches the reader of `unpacked`.
  pipeline(Readable.from(stored, { objectMode: false }), unpacked, () => undefined);
  try {
    yield* verified(unpacked, file, file.name);
  } catch (error) {
    throw /^Z(?:STD)?_/.test(errnoOf(error) ?? "") ? new BadBundle(`${file.name} is damaged: it cannot be decompressed`) : error;
  }
}

/** Stops at the first byte too many, so that a small blob cannot fill a disk. */
async function* verified(chunks: AsyncIterable<Uint8Array>, wanted: BlobRef, what: string): AsyncGenerator<Uint8Array> {
  const hash = createHash("sha256");
  let bytes = 0;
  for await (const chunk of chunks) {
    if ((bytes += chunk.length) > wanted.bytes) break;
    hash.update(chunk);
    yield chunk;
  }
  if (bytes !== wanted.bytes)
    throw new BadBundle(`${what} is damaged: it does not have the ${wanted.bytes} bytes that the index names`);
  if (`sha256:${hash.digest("hex")}` !== wanted.digest)
    throw new BadBundle(`${what} is damaged: its digest is not the one that the index names`);
}
