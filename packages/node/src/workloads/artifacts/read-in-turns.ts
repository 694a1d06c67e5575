/**
 * Reads the files that a member serves, one chunk at a time for all downloads together. The log's writes use the same four threads and the
 * same event loop, and a leader hands over when one of them takes longer than `stallMs`: they must not queue behind 16 downloads.
 */
import type { FileHandle } from "node:fs/promises";

const chunkBytes = 256 * 1024;

let lastRead: Promise<unknown> = Promise.resolve();

/** Both ends included. A consumer that pauses holds up no other. Rejects if the file is shorter. */
export async function* readInTurns(file: Pick<FileHandle, "read">, start: number, end: number): AsyncGenerator<Buffer> {
  for (let position = start; position <= end;) {
    const options = { position };
    const read = lastRead.then(() => file.read(Buffer.allocUnsafe(Math.min(chunkBytes, end - options.position + 1)), options));
    lastRead = read.catch(() => undefined);
    const { buffer, bytesRead } = await read;
    if (bytesRead === 0) throw new Error(`the file ends at byte ${position}`);
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
