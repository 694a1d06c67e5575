/** The blobs of a bundle that is being made. A file that zstd cannot shrink is not copied: the archive is written from where it lies. */
import { createHash, randomUUID, type Hash } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { open, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createZstdCompress, zstdCompressSync } from "node:zlib";
import { blobOf, type BlobRef, type BundleFile } from "@aether/core/internal/bundles/format/role-index";
import { chunkBytes } from "@aether/node/internal/host/role-bundle/verified";
import { hashFile } from "@aether/system/internal/hash-file";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

type Content = Uint8Array | string | { readonly path: string };

const samples = { count: 16, bytes: 64 * 1024 } as const;

export class StagedBlobs {
  readonly #folder: string;
  readonly #paths = new Map<string, string>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  async add(name: string, content: Content, mayCompress = true): Promise<BundleFile> {
    const isFile = typeof content === "object" && "path" in content;
    const path = isFile ? content.path : join(this.#folder, randomUUID());
    if (!isFile) await writeFile(path, content);
    const found = await stat(path);
    if (!found.isFile()) throw usage(`${printable(path)} is not a regular file`, "name a file");
    if (!mayCompress || !(await isCompressible(path, found.size)))
      return this.#keep({ name, digest: `sha256:${await hashFile(path)}`, bytes: found.size }, path);
    const plain = new Tally();
    const packed = new Tally();
    const target = join(this.#folder, randomUUID());
    await pipeline(
      plain.count(createReadStream(path, { highWaterMark: chunkBytes })),
      createZstdCompress({ chunkSize: chunkBytes }),
      (chunks: AsyncIterable<Buffer>) => packed.count(chunks),
      createWriteStream(target, { highWaterMark: 4 * chunkBytes }),
    );
    return this.#keep({ name, ...plain.finish(), zstd: packed.finish() }, target);
  }

  /** Undefined if it is not staged. */
  read({ digest }: BlobRef): AsyncIterable<Uint8Array> | undefined {
    const path = this.#paths.get(digest);
    return path === undefined ? undefined : createReadStream(path, { highWaterMark: chunkBytes });
  }

  #keep(file: BundleFile, path: string): BundleFile {
    this.#paths.set(blobOf(file).digest, path);
    return file;
  }
}

/** Whether zstd takes a tenth off samples from all over the file. The content alone decides, so equal files are equal blobs in every role. */
async function isCompressible(path: string, bytes: number): Promise<boolean> {
  const sample = Buffer.alloc(Math.min(bytes, samples.count * samples.bytes));
  const stride = Math.max(samples.bytes, Math.floor(bytes / samples.count));
  const file = await open(path);
  try {
    for (let at = 0; at * samples.bytes < sample.length; at++)
      await file.read(sample.subarray(at * samples.bytes, (at + 1) * samples.bytes), { position: at * stride });
  } finally {
    await file.close();
  }
  return zstdCompressSync(sample).length < 0.9 * sample.length;
}

class Tally {
  readonly #hash: Hash = createHash("sha256");
  #bytes = 0;

  async *count(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      this.#hash.update(chunk);
      this.#bytes += chunk.length;
      yield chunk;
    }
  }

  finish(): BlobRef {
    return { digest: `sha256:${this.#hash.digest("hex")}`, bytes: this.#bytes };
  }
}
