/** A Bloom filter of the things in a run of history packs. A log of months has too many packs to read them all for each query. */
import { spanHash } from "./answer-table.ts";
import { walkThings } from "./history-index.ts";

/** With a thousand things, three queries in a hundred read the run for nothing. */
const hashBits = 15;

export class ThingFilter {
  readonly #bits = new Uint8Array(2 ** hashBits / 8);

  /** Throws RangeError on a cut pack. */
  addPack(pack: Uint8Array): void {
    walkThings(pack, (start, end) => {
      const bit = bitOf(pack, start, end);
      this.#bits[bit >>> 3]! |= 1 << (bit % 8);
    });
  }

  mayHave(thing: Uint8Array): boolean {
    const bit = bitOf(thing, 0, thing.length);
    return (this.#bits[bit >>> 3]! & (1 << (bit % 8))) !== 0;
  }
}

/** A start hashes every thing of the whole history, so they are hashed where they lie, without a call into Node for each. */
const bitOf = (bytes: Uint8Array, start: number, end: number): number => spanHash(bytes, start, end, 0) & (2 ** hashBits - 1);
