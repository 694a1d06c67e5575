/** Reads a database's files one after the other, for the check of a start. */
import { open } from "node:fs/promises";
import { join } from "node:path";
import { orMissing } from "../folder.ts";

export interface WholeFile {
  readonly name: string;
  /** Valid until the next file is asked for. */
  readonly bytes: Buffer;
}

/**
 * The disk reads the next files while the caller checks the present one. Opening and reading are a turn of the event loop each, and the
 * caller takes one file a turn, so several must be under way.
 */
export const filesAhead = 4;

/**
 * The files in the order of `names`, without those that are gone: files may go while another process has the database open, and then opening
 * it is refused anyway. Rejects as open and read do. No file is open once it has ended.
 */
export async function* readFiles(folder: string, names: Iterable<string>): AsyncIterable<WholeFile> {
  const unread = Iterator.from(names);
  const reads: { readonly name: string; readonly buffer: ReusedBuffer; readonly done: Promise<Buffer | undefined> }[] = [];
  const readNextInto = (buffer: ReusedBuffer): void => {
    const name = unread.next().value;
    if (name === undefined) return;
    const done = buffer.read(join(folder, name)).catch(orMissing);
    // A failure is thrown when the caller asks for that file.
    done.catch(() => undefined);
    reads.push({ name, buffer, done });
  };
  for (let count = 0; count < filesAhead; count++) readNextInto(new ReusedBuffer());
  try {
    for (let read = reads.shift(); read !== undefined; read = reads.shift()) {
      const bytes = await read.done;
      if (bytes !== undefined) yield { name: read.name, bytes };
      readNextInto(read.buffer);
    }
  } finally {
    await Promise.allSettled(reads.map(({ done }) => done));
  }
}

/** Files have some megabytes each. A new buffer for each would make V8 run full collections, at a quarter of the checks' time. */
class ReusedBuffer {
  #bytes = Buffer.alloc(0);

  /** The whole file; valid until the next one is read. Rejects as open and read do. */
  async read(path: string): Promise<Buffer> {
    await using file = await open(path);
    const { size } = await file.stat();
    if (size > this.#bytes.length) this.#bytes = Buffer.allocUnsafeSlow(size);
    let have = 0;
    while (have < size) {
      const { bytesRead } = await file.read(this.#bytes, have, size - have, have);
      if (bytesRead === 0) break;
      have += bytesRead;
    }
    return this.#bytes.subarray(0, have);
  }
}
