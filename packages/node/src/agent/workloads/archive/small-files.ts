/**
 * Writes the small files of an archive in batches, one batch while the next is read. In Node's thread pool a file takes four round trips,
 * which cost several times the work. So the later files of a large archive go to a thread of their own, which writes synchronously and takes
 * one round trip for a batch. The agent's own thread never waits for the disk.
 */
import { once } from "node:events";
import { chmod, writeFile } from "node:fs";
import { Worker } from "node:worker_threads";
import { embed } from "@aether/core/internal/kernel/programs/embed";

/** Its content is the part of its batch's from `start` to `end`. */
export interface SmallFile {
  readonly place: string;
  readonly mode: number;
  readonly start: number;
  readonly end: number;
}

export const smallFileBytesMax = 512 * 1024;
const batchMax = { files: 64, bytes: 2 * 2 ** 20 };
/** To start a thread costs more than the pool takes for so many files. */
const filesInPoolMax = 512;

const threadSource = embed(import.meta.url, "./small-files.program.ts");

/** One call at a time. A failure to write is thrown by a later call. */
export class SmallFiles {
  /** Of the files that may not be written yet. */
  readonly #places = new Set<string>();
  #batch = { files: new Array<SmallFile>(), chunks: new Array<Buffer>(), bytes: 0 };
  #writing: Promise<unknown> = Promise.resolve();
  #sentFiles = 0;
  #thread: Worker | undefined;

  has = (place: string): boolean => this.#places.has(place);

  async add(place: string, mode: number, content: AsyncIterable<Buffer>): Promise<void> {
    const batch = this.#batch;
    const start = batch.bytes;
    for await (const chunk of content) {
      batch.chunks.push(chunk);
      batch.bytes += chunk.length;
    }
    batch.files.push({ place, mode, start, end: batch.bytes });
    this.#places.add(place);
    if (batch.files.length >= batchMax.files || batch.bytes >= batchMax.bytes) await this.send();
  }

  /** Begins to write what has been added, once the batch before is written. */
  async send(): Promise<void> {
    const { files, chunks } = this.#batch;
    if (files.length === 0) return;
    this.#batch = { files: [], chunks: [], bytes: 0 };
    const content = Buffer.concat(chunks);
    await this.#writing;
    this.#writing = this.#sentFiles < filesInPoolMax ? writeInPool(files, content) : this.#writeInThread(files, content);
    this.#sentFiles += files.length;
    // Until the next call throws a failure, that must not count as unhandled.
    this.#writing.catch(() => undefined);
  }

  /** Resolves when all that has been added is written. */
  async finish(): Promise<void> {
    await this.send();
    await this.#writing;
    this.#places.clear();
  }

  /** Afterwards nothing is written any more, so the caller may remove the folder. */
  async close(): Promise<void> {
    await this.#writing.catch(() => undefined);
    await this.#thread?.terminate();
  }

  async #writeInThread(files: readonly SmallFile[], content: Buffer): Promise<void> {
    this.#thread ??= new Worker(threadSource, { eval: true, execArgv: [] }).on("error", () => undefined);
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
    this.#thread.postMessage({ files, content });
    await once(this.#thread, "message");
  }
}

/** With callbacks, because node:fs/promises makes a FileHandle, which costs more than a small file. It waits for all, also after a failure. */
async function writeInPool(files: readonly SmallFile[], content: Buffer): Promise<void> {
  const write = ({ place, mode, start, end }: SmallFile): Promise<Error | null> =>
    new Promise((resolve) => {
      writeFile(place, content.subarray(start, end), (error) => (error === null ? chmod(place, mode, resolve) : resolve(error)));
    });
  const failure = (await Promise.all(files.map(write))).find((error) => error !== null);
  if (failure !== undefined) throw failure;
}
