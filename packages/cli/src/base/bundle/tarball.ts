/** A tar archive (POSIX ustar) through gzip, the same bytes for the same files: no times, owners or order of this computer are in it. */
import { createHash } from "node:crypto";
import { createWriteStream } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { Transform } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { tarStream, type ArchiveFile } from "@aether/node/internal/cluster/upgrade/tar-stream";
import { readParts } from "@aether/system/internal/read-parts";

const pieceBytes = 2 * 1024 * 1024;
const outputBytes = 256 * 1024;
/** One less than Node's thread pool has, so that a command's other work with files does not queue behind the pieces. */
const piecesAtOnce = 3;

/** Where an archive lies until it is whole. */
export const draftOf = (path: string): string => `${path}.part`;

/**
 * Writes `path`, whole or not at all. `level`: of gzip, 1 to 9. Resolves with the archive's size and SHA-256 (hex); rejects with the
 * system's error, and with a RangeError for a name that does not fit.
 */
export async function writeTarball(
  path: string,
  files: readonly ArchiveFile[],
  level: number,
): Promise<{ readonly bytes: number; readonly sha256: string }> {
  const temporary = draftOf(path);
  const digest = createHash("sha256");
  let bytes = 0;
  const count = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      digest.update(chunk);
      bytes += chunk.length;
      done(null, chunk);
    },
  });
  const sorted = files.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  try {
    await pipeline(compress(tarStream(sorted, readParts), level), count, createWriteStream(temporary));
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  await rename(temporary, path);
  return { bytes, sha256: digest.digest("hex") };
}

/** A gzip file may be a series of members (RFC 1952, 2.2). Each piece becomes one, so that several cores share the work. */
async function* compress(chunks: AsyncIterable<Uint8Array>, level: number): AsyncGenerator<Buffer> {
  const underWay: Promise<Buffer[]>[] = [];
  for await (const piece of cutIntoPieces(chunks)) {
    const member = createGzip({ level, chunkSize: outputBytes }).end(piece);
    underWay.push(member.toArray());
    if (underWay.length === piecesAtOnce) yield* await underWay.shift()!;
  }
  for (const member of await Promise.all(underWay)) yield* member;
}

/**
 * The cuts depend on the bytes alone, and not on how they were read. The pieces take turns in `piecesAtOnce` buffers, so each is valid only
 * until that many more are asked for. Collecting a new buffer for each would take a third of the CPU time.
 */
async function* cutIntoPieces(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  const buffers = Array.from({ length: piecesAtOnce }, () => Buffer.allocUnsafe(pieceBytes));
  let piece = buffers.shift()!;
  let filledBytes = 0;
  for await (let rest of chunks) {
    while (rest.length > 0) {
      const part = rest.subarray(0, pieceBytes - filledBytes);
      piece.set(part, filledBytes);
      filledBytes += part.length;
      rest = rest.subarray(part.length);
      if (filledBytes < pieceBytes) break;
      yield piece;
      buffers.push(piece);
      piece = buffers.shift()!;
      filledBytes = 0;
    }
  }
  if (filledBytes > 0) yield piece.subarray(0, filledBytes);
}
