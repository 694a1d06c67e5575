/** A tar archive (POSIX ustar) through gzip, the same bytes for the same files: no times, owners or order of this computer are in it. */
import { createHash } from "node:crypto";
import { createWriteStream } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { Transform } from "node:stream";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { tarStream, type ArchiveFile } from "@aether/node/internal/cluster/upgrade/tar-stream";

const pieceBytes = 2 * 1024 * 1024;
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
    await pipeline(compress(tarStream(sorted), level), count, createWriteStream(temporary));
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  await rename(temporary, path);
  return { bytes, sha256: digest.digest("hex") };
}

/** A gzip file may be a series of members (RFC 1952, 2.2). Each piece becomes one, so that several cores share the work. */
async function* compress(chunks: AsyncIterable<Buffer>, level: number): AsyncGenerator<Buffer> {
  const underWay: Promise<Buffer>[] = [];
  for await (const piece of cutIntoPieces(chunks)) {
    underWay.push(promisify(gzip)(piece, { level, chunkSize: pieceBytes }));
    if (underWay.length === piecesAtOnce) yield await underWay.shift()!;
  }
  yield* await Promise.all(underWay);
}

/** The cuts depend on the bytes alone, and not on how they were read. */
async function* cutIntoPieces(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let held: Buffer[] = [];
  let heldBytes = 0;
  for await (const chunk of chunks) {
    held.push(chunk);
    heldBytes += chunk.length;
    while (heldBytes >= pieceBytes) {
      const joined = Buffer.concat(held);
      yield joined.subarray(0, pieceBytes);
      held = [joined.subarray(pieceBytes)];
      heldBytes -= pieceBytes;
    }
  }
  if (heldBytes > 0) yield Buffer.concat(held);
}
