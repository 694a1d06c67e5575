/** The binary form of SSH's keys and signatures (RFC 4251, section 5). */

/** Input that is not what it should be. The message completes "it is no key: …". */
export class Malformed extends Error {
  override readonly name = "Malformed";
}

/** The result, or the message of {@link Malformed}. */
export function orWhy<A extends object>(parse: () => A): A | string {
  try {
    return parse();
  } catch (error) {
    if (error instanceof Malformed) return error.message;
    throw error;
  }
}

/** Node skips what is no base64, so that many texts would give the same bytes. */
export function decodeBase64(text: string): Buffer {
  const bytes = Buffer.from(text, "base64");
  if (bytes.toString("base64") !== text) throw new Malformed("its base64 is damaged or cut short");
  return bytes;
}

export class WireReader {
  #rest: Buffer;

  constructor(bytes: Buffer) {
    this.#rest = bytes;
  }

  take(count: number): Buffer {
    if (count > this.#rest.length) throw new Malformed("it is cut short");
    const taken = this.#rest.subarray(0, count);
    this.#rest = this.#rest.subarray(count);
    return taken;
  }

  uint32(): number {
    return this.take(4).readUInt32BE();
  }

  bytes(): Buffer {
    return this.take(this.uint32());
  }

  text(): string {
    return this.bytes().toString("latin1");
  }

  /** An `mpint` that is not negative, without leading zeros. */
  unsigned(): Buffer {
    const bytes = this.bytes();
    if ((bytes[0] ?? 0) >= 0x80) throw new Malformed("it has a negative number");
    const first = bytes.findIndex((byte) => byte !== 0);
    return bytes.subarray(first === -1 ? bytes.length : first);
  }

  end(): void {
    if (this.#rest.length > 0) throw new Malformed("it has bytes after its end");
  }
}

/** Each part behind its length. */
export const wireStrings = (...parts: readonly (Buffer | string)[]): Buffer =>
  Buffer.concat(
    parts.flatMap((part) => {
      const length = Buffer.alloc(4);
      const bytes = typeof part === "string" ? Buffer.from(part, "latin1") : part;
      length.writeUInt32BE(bytes.length);
      return [length, bytes];
    }),
  );
