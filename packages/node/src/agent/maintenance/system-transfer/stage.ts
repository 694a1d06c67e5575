/**
 * Puts the two parts of a system on this machine: its root image and its boot file (a unified kernel image). The manifest names the digest
 * of an index, which has the SHA-256 of each block. Blocks are taken from local files where possible, and only the missing ones are fetched.
 * See docs/internals/metal.md.
 */
import { constants, existsSync } from "node:fs";
import { mkdir, open, rename } from "node:fs/promises";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { zstdDecompress } from "node:zlib";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import {
  blockBytes,
  blocksIn,
  hashBytes,
  parseManifest,
  systemBytesMax,
  type SystemManifest,
  type SystemPart,
} from "@aether/core/internal/metal/system-artifact/manifest";
import { syncFolder } from "@aether/system/internal/durable-file";
import { readAtMost } from "@aether/system/internal/read-at-most";
import { pieceBytes } from "../../../host/system-artifact/blocks.ts";
import { readLocalPieces } from "./local-blocks.ts";
import { PartialFile } from "./partial-file.ts";
import { FinalFault, fromAnySource, type SystemSource, type SystemSources } from "./sources.ts";

export interface RemoteSystem {
  readonly sources: SystemSources;
  /** The digest of the artifact that holds the system. */
  readonly digest: string;
  readonly manifest: SystemManifest;
  readonly manifestBytes: Buffer;
  /** All that is staged is checked against these bytes, so this is what a signature must cover. */
  readonly manifestDigest: string;
}

export interface PartPlace {
  /** Until it is whole, the file is `PATH.part`. One that has this name already is checked and repaired in place. */
  readonly path: string;
  /** Older files of this kind, or the root partition's device, most alike first. They may be missing, damaged or in use. */
  readonly reuse: readonly string[];
}

export interface StageOptions {
  readonly signal: AbortSignal;
  /** In bytes of both files. */
  readonly progress?: (done: number, total: number) => void;
}

/** More than zstd adds to what it cannot compress. */
const packedBytesMax = (bytes: number): number => bytes + (bytes >>> 7) + 1_024;
/** A read of the manifest or the index selects no blocks. */
const noBlocks = new Uint8Array();
const unpack = (packed: Buffer, maxOutputLength: number): Promise<Buffer> =>
  promisify(zstdDecompress)(packed, { maxOutputLength, chunkSize: pieceBytes });

/** Fetches only the manifest. Rejects with a message for people, also for an artifact that is no system or whose manifest is too old. */
export function readSystem(sources: SystemSources, digest: string, signal: AbortSignal): Promise<RemoteSystem> {
  return fromAnySource(sources, signal, async (source) => {
    const manifestBytes = await collect(source.read(digest, "manifest", noBlocks, signal), systemBytesMax.manifest);
    const manifest = parseManifest(manifestBytes);
    if (typeof manifest === "string") throw new FinalFault(manifest);
    return { sources, digest, manifest, manifestBytes, manifestDigest: digestOf(manifestBytes) };
  });
}

/** Resolves when both files are verified and durable. After any interruption, call it again: it goes on. */
export async function stageSystem(
  system: RemoteSystem,
  places: Readonly<Record<SystemPart, PartPlace>>,
  { signal, progress }: StageOptions,
): Promise<{ readonly fetchedBytes: number }> {
  const { bootBytes, rootBytes, indexDigest } = system.manifest;
  const bootBlocks = blocksIn(bootBytes);
  const blocks = blocksIn(bootBytes) + blocksIn(rootBytes);
  let fetchedBytes = system.manifestBytes.length;
  const index = await fromAnySource(system.sources, signal, async (source) => {
    const packed = await collect(source.read(system.digest, "index", noBlocks, signal), packedBytesMax(blocks * hashBytes));
    fetchedBytes += packed.length;
    const plain = await unpack(packed, blocks * hashBytes);
    if (plain.length !== blocks * hashBytes || digestOf(plain) !== indexDigest)
      throw new Error("the index does not match its SHA-256");
    return plain;
  });
  // The index lists the boot file's blocks first. `first` and `end` are each part's range in it.
  for (const [part, bytes, first, end] of [
    ["boot", bootBytes, 0, bootBlocks],
    ["root", rootBytes, bootBlocks, blocks],
  ] as const) {
    const report = (missing: number): void => progress?.((end - missing) * blockBytes, blocks * blockBytes);
    const hashes = index.subarray(first * hashBytes, end * hashBytes);
    fetchedBytes += await stagePart(system, { part, bytes, hashes, ...places[part], signal, report });
  }
  return { fetchedBytes };
}

interface PartWork extends PartPlace {
  readonly part: SystemPart;
  readonly bytes: number;
  readonly hashes: Buffer;
  readonly signal: AbortSignal;
  readonly report: (missingBlocks: number) => void;
}

/** Each block is hashed once, on its way in. A digest of the whole would double the work and prove no more. Returns the bytes fetched. */
async function stagePart(system: RemoteSystem, work: PartWork): Promise<number> {
  const { path, part, bytes, signal } = work;
  const draft = existsSync(path) ? path : `${path}.part`;
  await mkdir(dirname(path), { recursive: true });
  const handle = await open(draft, constants.O_RDWR | constants.O_CREAT, 0o600);
  const file = new PartialFile(handle, draft, work.hashes);
  let fetchedBytes = 0;
  const take = async (piece: Buffer): Promise<void> => {
    signal.throwIfAborted();
    await file.offer(piece);
    work.report(file.missing);
  };
  try {
    await file.inspect(signal);
    for (const local of work.reuse)
      for await (const piece of readLocalPieces(local, part, bytes)) {
        if (file.missing === 0) break;
        await take(piece);
      }
    const fetchMissing = async (source: SystemSource): Promise<void> => {
      for await (const frame of splitFrames(source.read(system.digest, part, file.wantedBits(), signal))) {
        fetchedBytes += frame.length;
        await take(await unpack(frame, pieceBytes));
      }
      if (file.missing > 0) throw new Error(`${file.missing} blocks did not arrive, or do not match their SHA-256`);
    };
    if (file.missing > 0) await fromAnySource(system.sources, signal, fetchMissing, () => file.missing);
    await handle.truncate(bytes);
    await handle.sync();
  } finally {
    await handle.close();
  }
  await rename(draft, path);
  await syncFolder(dirname(path));
  work.report(0);
  return fetchedBytes;
}

/** Splits a stream into frames. Each follows its length, a big-endian number of 4 bytes. */
async function* splitFrames(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let buffered = [] as Buffer[];
  let bufferedBytes = 0;
  let neededBytes = 4;
  for await (const chunk of chunks) {
    buffered.push(chunk);
    for (bufferedBytes += chunk.length; bufferedBytes >= neededBytes;) {
      const all = Buffer.concat(buffered);
      neededBytes = 4 + all.readUInt32BE();
      if (neededBytes > packedBytesMax(pieceBytes)) throw new Error("it sent a frame that is too large");
      if (bufferedBytes < neededBytes) break;
      yield all.subarray(4, neededBytes);
      buffered = [all.subarray(neededBytes)];
      bufferedBytes = bufferedBytes - neededBytes;
      neededBytes = 4;
    }
  }
}

async function collect(chunks: AsyncIterable<Buffer>, bytesMax: number): Promise<Buffer> {
  const bytes = await readAtMost(chunks, bytesMax);
  if (bytes === null) throw new Error(`it sent more than ${bytesMax} bytes`);
  return bytes;
}
