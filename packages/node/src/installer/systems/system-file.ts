/** The file of a system, read once from its first byte to its last, and verified against its digest. */
import { createHash, type Hash } from "node:crypto";
import { buffer } from "node:stream/consumers";

/** Takes bytes in pieces of any size, and gives them in the sizes that are asked for. */
export class ByteReader {
  readonly #chunks: AsyncIterator<Buffer>;
  #ahead: Buffer = Buffer.alloc(0);

  constructor(chunks: AsyncIterable<Buffer>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** The next bytes, or fewer at the end. */
  async *take(bytes: number): AsyncGenerator<Buffer> {
    for (let left = bytes; left > 0;) {
      if (this.#ahead.length === 0) {
        const next = await this.#chunks.next();
        if (next.done === true) return;
        this.#ahead = next.value;
      }
      const chunk = this.#ahead.subarray(0, left);
      this.#ahead = this.#ahead.subarray(chunk.length);
      left -= chunk.length;
      yield chunk;
    }
  }

  async read(bytes: number): Promise<Buffer> {
    return buffer(this.take(bytes));
  }

  /** Like `read`, but does not consume the bytes. */
  async peek(bytes: number): Promise<Buffer> {
    const head = await this.read(bytes);
    this.#ahead = Buffer.concat([head, this.#ahead]);
    return head;
  }

  /** Ends a download that was not read to its end. */
  close = async (): Promise<unknown> => this.#chunks.return?.();
}

export class SystemFile extends ByteReader {
  readonly #digest: string;
  readonly #hash: Hash;

  /** `digest`: "sha256:" and 64 hex digits. */
  constructor(chunks: AsyncIterable<Buffer>, digest: string) {
    const hash = createHash("sha256");
    super(hashed(chunks, hash));
    this.#hash = hash;
    this.#digest = digest;
  }

  /** Reads what is left. Rejects unless the whole file has the digest. */
  async verify(): Promise<void> {
    for await (const _ of this.take(Number.MAX_SAFE_INTEGER));
    const found = `sha256:${this.#hash.copy().digest("hex")}`;
    if (found !== this.#digest) throw new Error(`the system arrived with the digest ${found}, not ${this.#digest}`);
  }
}

/** TLS gives 16 KiB at a time, and each piece would cost the decompressor a trip to the thread pool. */
const pieceBytes = 2 ** 20;

async function* hashed(chunks: AsyncIterable<Buffer>, hash: Hash): AsyncGenerator<Buffer> {
  let held = [] as Buffer[];
  let bytes = 0;
  const piece = (): Buffer => {
    const whole = Buffer.concat(held);
    held = [];
    bytes = 0;
    hash.update(whole);
    return whole;
  };
  for await (const chunk of chunks) {
    held.push(chunk);
    if ((bytes += chunk.length) >= pieceBytes) yield piece();
  }
  if (bytes > 0) yield piece();
}
