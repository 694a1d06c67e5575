import { once } from "node:events";
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";

/** A guest is not trusted to end its lines. */
const lineBytesMax = 64 * 1024;
const busyMs = 20;
const drainMs = { quiet: 250, max: 10_000 };

/** A Unix socket to an engine or its guest, read up to markers. It closes when `signal` aborts. */
export class Channel {
  readonly socket: Duplex;
  readonly #chunks: AsyncIterator<Buffer>;
  #unread: Buffer = Buffer.alloc(0);
  #isDraining = false;

  static async open(path: string, signal: AbortSignal): Promise<Channel> {
    for (; ; await sleep(busyMs, undefined, { signal })) {
      // Errors reach the reader through the iterator.
      const socket = connect({ path, signal }).on("error", () => {});
      try {
        await once(socket, "connect");
        return new Channel(socket);
      } catch (error) {
        // QEMU serves one client, and queues only two more.
        if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
      }
    }
  }

  constructor(socket: Duplex) {
    this.socket = socket;
    this.#chunks = socket[Symbol.asyncIterator]();
  }

  /** The bytes before `marker`, as they arrive. It throws if the socket closes first. */
  async *until(marker: string): AsyncGenerator<Buffer> {
    const wanted = Buffer.from(marker, "latin1");
    for (;;) {
      const bytes = this.#unread;
      const found = bytes.indexOf(wanted);
      const end = found === -1 ? bytes.length - overlap(bytes, wanted) : found;
      this.#unread = bytes.subarray(found === -1 ? end : end + wanted.length);
      if (end > 0) yield bytes.subarray(0, end);
      if (found !== -1) return;
      const next = await this.#chunks.next();
      if (next.done === true || this.#isDraining) throw new Error("the machine closed the connection");
      this.#unread = Buffer.concat([this.#unread, next.value]);
    }
  }

  /**
   * Discards what arrives, and resolves when nothing more does. QEMU loses one of a port's 128 buffers for good each time that the port is
   * closed with output waiting.
   */
  async drain(): Promise<void> {
    this.#isDraining = true;
    this.#unread = Buffer.alloc(0);
    const { promise, resolve } = Promise.withResolvers<void>();
    const quiet = setTimeout(resolve, drainMs.quiet);
    const limit = setTimeout(resolve, drainMs.max);
    const discard = (): void => {
      while (this.socket.read() !== null) quiet.refresh();
    };
    this.socket.on("readable", discard);
    discard();
    await promise;
    [quiet, limit].forEach(clearTimeout);
  }

  async skipPast(marker: string): Promise<void> {
    for await (const _ of this.until(marker));
  }

  async line(): Promise<string> {
    let line = "";
    for await (const bytes of this.until("\n")) {
      line += bytes.toString();
      if (line.length > lineBytesMax) throw new Error("the machine's answer is too long");
    }
    return line;
  }
}

/** How many bytes at the end may be the beginning of the marker. */
function overlap(bytes: Buffer, marker: Buffer): number {
  let length = Math.min(bytes.length, marker.length - 1);
  while (length > 0 && !bytes.subarray(-length).equals(marker.subarray(0, length))) length -= 1;
  return length;
}
