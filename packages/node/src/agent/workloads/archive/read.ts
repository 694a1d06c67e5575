/** Reads tar, tar.gz, tar.zst and zip. Load it only when there is an archive: it brings a library. */
import { isUtf8 } from "node:buffer";
import { createReadStream } from "node:fs";
import { pipeline, PassThrough, type Transform } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import zlib from "node:zlib";
import { getFileNameLowLevel, openPromise } from "yauzl";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { EntryGuard, UnfitArchive, unpackLimits, type ArchiveEntry, type Entry } from "./entries.ts";
import { tarEntries } from "./tar-entries.ts";

/** Each chunk is a round trip to a thread, and on a busy machine each round trip waits for a processor. */
const chunkBytes = 2 ** 20;

/** By the upper bits of st_mode. A zip from Windows has none. */
const zipTypes: Readonly<Record<number, Entry["type"]>> = { 0: "file", 0o10: "file", 0o04: "folder", 0o12: "link" };

/**
 * Calls `take` for each entry that the guard admits. The format is told by the content. What is wrong with it throws UnfitArchive.
 * `isStored`: the cluster has accepted this archive, and workloads may run from it. So it is read also if its end mark is missing.
 */
export async function readArchive(
  file: string,
  take: (entry: ArchiveEntry) => Promise<void>,
  { limits = unpackLimits, isStored = false } = {},
): Promise<void> {
  const guard = new EntryGuard(limits);
  const magic = (await buffer(createReadStream(file, { end: 3 }))).toString("hex");
  const chunks = tarChunks(file, magic, limits);
  try {
    for await (const entry of /^504b0[35]/.test(magic) ? zipEntries(file) : tarEntries(chunks, { needsEnd: !isStored })) {
      const admitted = guard.admit(entry);
      if (admitted !== null) await take(admitted);
    }
  } catch (error) {
    if (error instanceof UnfitArchive || isOfMachine(error)) throw error;
    throw new UnfitArchive(`is damaged, or no tar, tar.gz, tar.zst or zip (${errorText(error)})`, { cause: error });
  } finally {
    // This closes the file.
    await chunks.return(undefined);
  }
}

/** A failed call of the system, a cancellation, or a thread that could not run. */
function isOfMachine(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const isOfThread = "code" in error && String(error.code).startsWith("ERR_WORKER_");
  return "syscall" in error || error.name === "AbortError" || isOfThread;
}

/** For gzip and zstd. A plain tar passes through. */
function createDecompressor(magic: string): Transform {
  if (magic.startsWith("1f8b")) return zlib.createGunzip({ chunkSize: chunkBytes });
  if (magic === "28b52ffd") return zlib.createZstdDecompress({ chunkSize: chunkBytes });
  return new PassThrough();
}

async function* tarChunks(file: string, magic: string, limits: typeof unpackLimits): AsyncGenerator<Buffer> {
  // An error of either stage comes out of the loop.
  const chunks = pipeline(createReadStream(file, { highWaterMark: chunkBytes }), createDecompressor(magic), () => undefined);
  // Padding and extended headers are no entries, and compress a thousandfold.
  let left = limits.bytes + 4_096 * limits.entries;
  for await (const chunk of chunks as AsyncIterable<Buffer>) {
    if ((left -= chunk.length) < 0) throw new UnfitArchive(`unpacks to more than ${limits.bytes / 2 ** 30} GiB`);
    yield chunk;
  }
}

async function* zipEntries(file: string): AsyncGenerator<ArchiveEntry> {
  const zip = await openPromise(file, { autoClose: false, decodeStrings: false });
  try {
    for await (const entry of zip.eachEntry()) {
      const { fileNameRaw: name, uncompressedSize: bytes } = entry;
      // macOS and Linux write UTF-8 without saying so, and PowerShell writes backslashes.
      const path = (
        isUtf8(name) ? name.toString() : getFileNameLowLevel(entry.generalPurposeBitFlag, name, entry.extraFields, false)
      ).replaceAll("\\", "/");
      const mode = entry.externalFileAttributes >>> 16;
      const type = path.endsWith("/") ? "folder" : (zipTypes[mode >>> 12] ?? "special file");
      const content = async () => checked(await zip.openReadStreamPromise(entry), entry.crc32);
      const target = type === "link" && bytes <= unpackLimits.pathBytes ? await text(await content()) : "";
      yield { path, type, mode: mode === 0 ? 0o644 : mode, bytes, target, content };
    }
  } finally {
    zip.close();
  }
}

async function* checked(chunks: AsyncIterable<Buffer>, expected: number): AsyncGenerator<Buffer> {
  let sum = 0;
  for await (const chunk of chunks) {
    sum = zlib.crc32(chunk, sum);
    yield chunk;
  }
  if (sum !== expected) throw new Error("a checksum is wrong");
}
