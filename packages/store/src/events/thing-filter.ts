/** A Bloom filter of the things in a run of history packs. A log of months has too many packs to read them all for each query. */
import { crc32 } from "node:zlib";

/** With a thousand things, three queries in a hundred read the run for nothing. */
const bitCount = 32_768;

export class ThingFilter {
  readonly #bits = new Uint8Array(bitCount / 8);

  add(thing: Uint8Array): void {
    const bit = crc32(thing) % bitCount;
    this.#bits[bit >>> 3]! |= 1 << (bit % 8);
  }

  mayHave(thing: Uint8Array): boolean {
    const bit = crc32(thing) % bitCount;
    return (this.#bits[bit >>> 3]! & (1 << (bit % 8))) !== 0;
  }
}
