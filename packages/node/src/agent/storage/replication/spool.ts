/** Holds the chunks that are found in a pause, so that the instance does not wait for the network. */
import { open, rm, type FileHandle } from "node:fs/promises";
import { dirname } from "node:path";
import { hasRoom } from "./store.ts";

export class Spool {
  readonly #folder: string;
  readonly #file: FileHandle;
  readonly #lengths: number[] = [];

  /** The file has no name, so a crash leaves nothing. */
  static async beside(place: string): Promise<Spool> {
    const file = await open(`${place}@spool`, "w+", 0o600);
    await rm(`${place}@spool`);
    return new Spool(dirname(place), file);
  }

  private constructor(folder: string, file: FileHandle) {
    this.#folder = folder;
    this.#file = file;
  }

  /** False when the disk has no room for it. */
  async add(bytes: Buffer): Promise<boolean> {
    if (!(await hasRoom(this.#folder, bytes.length))) return false;
    await this.#file.appendFile(bytes);
    this.#lengths.push(bytes.length);
    return true;
  }

  async *chunks(): AsyncIterable<Buffer> {
    let at = 0;
    for (const length of this.#lengths) {
      yield (await this.#file.read(Buffer.alloc(length), 0, length, at)).buffer;
      at += length;
    }
  }

  close = (): Promise<void> => this.#file.close();
}
