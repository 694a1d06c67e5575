/** Opens a role bundle on a disk. Only the index and the signatures are read, so the size of the bundle does not matter. */
import { createReadStream } from "node:fs";
import { open, stat, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { indexLimits, parseRoleIndex } from "@aether/core/internal/bundles/format/parse-index";
import { listBlobs, type BlobRef } from "@aether/core/internal/bundles/format/role-index";
import { signatureCharsMax } from "@aether/core/internal/identity/signature/sshsig";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { signatureLimits } from "@aether/core/internal/identity/signature/trust";
import { errnoOf, ifMissing, listFolder } from "@aether/system/internal/durable-file";
import { BadArchive, padding, parseHeader, tarTypes, type TarEntry } from "../tar.ts";
import { blobEntry, entryInArchive, indexEntry } from "./layout.ts";
import type { BundleSource } from "./source.ts";
import { BadBundle, chunkBytes } from "./verified.ts";

const headerBytes = 512;

/** `path`: an archive, or `bundles/ROLE/SEQUENCE` of a depot's folder. Rejects with `BadBundle`, or with the system's error. */
export async function openBundle(path: string): Promise<BundleSource> {
  const found = await stat(path);
  if (found.isDirectory()) return openFolder(path);
  if (!found.isFile()) throw new BadBundle(`${path} is not a role bundle: it is not a regular file`);
  const file = await open(path);
  return openArchive(path, file, found.size).catch(async (error: unknown) => {
    await file.close();
    throw error;
  });
}

async function openArchive(path: string, file: FileHandle, fileBytes: number): Promise<BundleSource> {
  const entries = listEntries(file, fileBytes, path);
  const first = await entries.next();
  if (first.done === true || first.value.name !== indexEntry || first.value.size > indexLimits.bytes) throw notABundle(path);
  const head = readIndex(path, await buffer(readRange(file, first.value.start, first.value.size)));
  const missing = new Map(listBlobs(head.index).map((blob) => [entryInArchive(head.index, blob), blob]));
  const starts = new Map<string, number>();
  const signatures: string[] = [];
  for await (const { name, start, size } of entries) {
    const blob = missing.get(name);
    if (blob?.bytes === size) starts.set(blob.digest, start);
    else if (/^signatures\/\d+\.sig$/.test(name) && size <= signatureCharsMax && signatures.length < signatureLimits.signatures)
      signatures.push((await buffer(readRange(file, start, size))).toString());
    // Also a second launcher.tar.gz, which tar would unpack over the one that is verified here.
    else throw new BadBundle(`${path} is damaged: its index does not name the entry ${JSON.stringify(name)} of ${size} bytes`);
    missing.delete(name);
  }
  if (missing.size > 0) throw new BadBundle(`${path} is damaged: it lacks ${missing.size} of the blobs that its index names`);
  return {
    ...head,
    signatures,
    async *readBlob(blob, offset = 0, signal) {
      const start = starts.get(blob.digest);
      if (start === undefined) throw lacks(path, blob);
      yield* readRange(file, start + offset, blob.bytes - offset, signal);
    },
    close: () => file.close(),
  };
}

async function* listEntries(file: FileHandle, fileBytes: number, path: string): AsyncGenerator<TarEntry & { start: number }> {
  const cutShort = new BadBundle(`${path} is damaged: it ends too early, as after a copy that did not finish`);
  for (let at = 0; ;) {
    const header = Buffer.alloc(headerBytes);
    if ((await file.read(header, 0, headerBytes, at)).bytesRead < headerBytes) throw at === 0 ? notABundle(path) : cutShort;
    if (!header.some(Boolean)) return;
    const entry = tryHeader(header);
    if (entry?.type !== tarTypes.file || entry.size < 0)
      throw at === 0 ? notABundle(path) : new BadBundle(`${path} is damaged: byte ${at} does not start the header of a file`);
    const start = at + headerBytes;
    at = start + entry.size + padding(entry.size).length;
    if (at > fileBytes) throw cutShort;
    yield { ...entry, start };
  }
}

function tryHeader(header: Buffer): TarEntry | undefined {
  try {
    return parseHeader(header);
  } catch (error) {
    if (error instanceof BadArchive) return undefined;
    throw error;
  }
}

/** By position, so that several blobs of one archive can be read at once. It reads a chunk ahead of its consumer. */
async function* readRange(file: FileHandle, start: number, bytes: number, signal?: AbortSignal): AsyncGenerator<Buffer> {
  const readAt = (done: number) => {
    if (done >= bytes) return null;
    const reading = file.read(Buffer.allocUnsafe(Math.min(chunkBytes, bytes - done)), { position: start + done });
    // A consumer that stops early never awaits it.
    reading.catch(() => undefined);
    return reading;
  };
  for (let done = 0, next = readAt(0); next !== null;) {
    const { buffer: chunk, bytesRead } = await next;
    signal?.throwIfAborted();
    if (bytesRead === 0) return;
    next = readAt((done += bytesRead));
    yield chunk.subarray(0, bytesRead);
  }
}

async function openFolder(path: string): Promise<BundleSource> {
  const readUpTo = (name: string, bytesMax: number) => buffer(createReadStream(join(path, name), { end: bytesMax }));
  const indexBytes = await readUpTo(indexEntry, indexLimits.bytes).catch(ifMissing(null));
  if (indexBytes === null)
    throw new BadBundle(`${path} is not a role bundle: it has no ${indexEntry}; in a depot's folder, name bundles/ROLE/SEQUENCE`);
  const names = (await listFolder(join(path, "signatures"))).filter((name) => /^\d+\.sig$/.test(name)).toSorted();
  const signatures = await Promise.all(
    names
      .slice(0, signatureLimits.signatures)
      .map(async (name) => (await readUpTo(`signatures/${name}`, signatureCharsMax)).toString()),
  );
  return {
    ...readIndex(path, indexBytes),
    signatures,
    async *readBlob(blob, start = 0, signal) {
      try {
        yield* createReadStream(join(path, "../../..", blobEntry(blob)), { start, signal, highWaterMark: chunkBytes });
      } catch (error) {
        throw errnoOf(error) === "ENOENT" ? lacks(path, blob) : error;
      }
    },
    close: () => Promise.resolve(),
  };
}

function readIndex(path: string, indexBytes: Buffer): Pick<BundleSource, "id" | "index" | "indexBytes"> {
  const index = parseRoleIndex(indexBytes);
  if (typeof index === "string") throw new BadBundle(`the index of ${path} cannot be read: ${index}`);
  return { id: digestOf(indexBytes), index, indexBytes };
}

const notABundle = (path: string) =>
  new BadBundle(`${path} is not a role bundle: it is not a tar archive that starts with ${indexEntry}`);
const lacks = (path: string, { digest }: BlobRef) =>
  new BadBundle(`${path} is damaged: it lacks the blob ${digest.slice(7, 19)}`);
