/** The stored blocks, oldest first. A quiet cluster writes a block for each entry, for months, so a block costs three numbers and no object. */
import type { Index } from "@aether/raft/internal/types";

/** What is known of a stored block without reading it. */
export interface Known {
  readonly first: Index;
  readonly last: Index;
  readonly seed: number;
  readonly chain: number;
  readonly bytes: number;
}

export class BlockList {
  /** Of the oldest block. Every other one begins where the one before it ends. */
  #start: Pick<Known, "first" | "seed"> = { first: 0, seed: 0 };
  readonly #lasts: Index[] = [];
  readonly #chains: number[] = [];
  readonly #sizes: number[] = [];

  get length(): number {
    return this.#lasts.length;
  }

  get(position: number): Known {
    return {
      first: position === 0 ? this.#start.first : this.#lasts[position - 1]! + 1,
      last: this.#lasts[position]!,
      seed: position === 0 ? this.#start.seed : this.#chains[position - 1]!,
      chain: this.#chains[position]!,
      bytes: this.#sizes[position]!,
    };
  }

  newest(): Known | undefined {
    return this.length === 0 ? undefined : this.get(this.length - 1);
  }

  /** The position of the block that holds `index`, which is the number of blocks that end before it. */
  find(index: Index): number {
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#lasts[middle]! < index) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  push(known: Known): void {
    if (this.length === 0) this.#start = known;
    this.#lasts.push(known.last);
    this.#chains.push(known.chain);
    this.#sizes.push(known.bytes);
  }

  dropNewest(): void {
    for (const column of [this.#lasts, this.#chains, this.#sizes]) column.pop();
  }

  takeOldest(count: number): readonly Known[] {
    const taken = Array.from({ length: count }, (_, position) => this.get(position));
    if (count < this.length) this.#start = this.get(count);
    for (const column of [this.#lasts, this.#chains, this.#sizes]) column.splice(0, count);
    return taken;
  }
}
