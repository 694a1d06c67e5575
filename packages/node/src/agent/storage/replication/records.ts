/** The records of a copy, on channel 0 of a stream (docs/internals/storage.md). */
import { once } from "node:events";
import { PassThrough } from "node:stream";
import type { StreamEnd } from "../../workloads/streams/stream-end.ts";
import type { Listing } from "./listing.ts";

/** A record's type byte is its index in this list. Agents of two releases copy to each other, so add new types only at the end. */
const types = ["epoch", "entry", "have", "chunk", "draft", "done", "segment", "list"] as const;
type RecordType = (typeof types)[number];

const headBytes = 5;
/** An entry that lists every chunk of a file is this long for 950 GiB. */
const recordBytesMax = 64 * 2 ** 20;

export class Records {
  readonly #input: PassThrough;
  readonly #output = new PassThrough();
  readonly #signal: AbortSignal;
  readonly #sent: Promise<void>;

  /** `signal` ends every wait, and must abort when the stream closes. */
  constructor(end: StreamEnd, signal: AbortSignal) {
    this.#signal = signal;
    this.#input = end.receive(0);
    this.#sent = end.transmit(0, this.#output).catch(() => undefined);
    this.#output.on("error", () => undefined);
    signal.addEventListener("abort", () => this.#output.destroy());
  }

  /** It copies the bytes. */
  async write(type: RecordType, content: Buffer | string = ""): Promise<void> {
    const record = Buffer.concat([Buffer.alloc(headBytes), typeof content === "string" ? Buffer.from(content) : content]);
    record.writeUInt32BE(record.length - headBytes, record.writeUInt8(types.indexOf(type)));
    if (!this.#output.write(record)) await once(this.#output, "drain", { signal: this.#signal });
  }

  async writeListing(listing: Listing): Promise<void> {
    for (const entry of listing.values()) await this.write("entry", JSON.stringify(entry));
  }

  async read(...expected: readonly RecordType[]): Promise<{ readonly type: RecordType; readonly content: Buffer }> {
    const head = await this.#take(headBytes);
    const type = types[head.readUInt8()];
    const bytes = head.readUInt32BE(1);
    if (type === undefined || !expected.includes(type) || bytes > recordBytesMax)
      throw new Error("the other node has sent a record that is unknown, out of order or too large");
    return { type, content: await this.#take(bytes) };
  }

  /** Resolves when all is sent. */
  end(): Promise<void> {
    this.#output.end();
    return this.#sent;
  }

  async #take(bytes: number): Promise<Buffer> {
    const whole = Buffer.allocUnsafe(bytes);
    for (let at = 0; at < bytes;) {
      const piece = this.#input.read(Math.min(bytes - at, this.#input.readableLength || 1)) as Buffer | null;
      if (piece === null) await once(this.#input, "readable", { signal: this.#signal });
      else at += piece.copy(whole, at);
    }
    return whole;
  }
}
