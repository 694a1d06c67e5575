/** An ordered set as a list of sorted chunks: a change is two binary searches and a shift within one chunk. */

const chunkItemsMax = 256;

export class SortedSet<T> {
  size = 0;
  readonly #compare: (a: T, b: T) => number;
  /** None is empty. */
  readonly #chunks: T[][] = [];

  constructor(compare: (a: T, b: T) => number) {
    this.#compare = compare;
  }

  add(item: T): void {
    const reached = (other: T): boolean => this.#compare(other, item) >= 0;
    const place = this.#placeOf(reached);
    const chunk = this.#chunks[place];
    if (chunk === undefined) this.#chunks.push([item]);
    else {
      const offset = lowerBound(chunk, reached);
      if (this.#holds(chunk, offset, item)) return;
      chunk.splice(offset, 0, item);
      if (chunk.length > chunkItemsMax) this.#chunks.splice(place + 1, 0, chunk.splice(chunkItemsMax / 2));
    }
    this.size++;
  }

  delete(item: T): void {
    const reached = (other: T): boolean => this.#compare(other, item) >= 0;
    const place = this.#placeOf(reached);
    const chunk = this.#chunks[place];
    if (chunk === undefined) return;
    const offset = lowerBound(chunk, reached);
    if (!this.#holds(chunk, offset, item)) return;
    chunk.splice(offset, 1);
    if (chunk.length === 0) this.#chunks.splice(place, 1);
    this.size--;
  }

  has(item: T): boolean {
    const found = this.first((other) => this.#compare(other, item) >= 0);
    return found !== undefined && this.#compare(found, item) === 0;
  }

  /** The first item that has `reached` a bound; all later items must have reached it too. */
  first(reached: (item: T) => boolean): T | undefined {
    const chunk = this.#chunks[this.#placeOf(reached)];
    return chunk?.[lowerBound(chunk, reached)];
  }

  /** The lowest `count` items, ascending. */
  head(count: number): T[] {
    const items = new Array<T>();
    for (const item of this) {
      if (items.length >= count) break;
      items.push(item);
    }
    return items;
  }

  /** Ascending. */
  toArray(): T[] {
    return new Array<T>().concat(...this.#chunks);
  }

  /** Ascending. The set must not change meanwhile. */
  *[Symbol.iterator](): Iterator<T> {
    for (const chunk of this.#chunks) yield* chunk;
  }

  /** The position of the chunk that has {@link first}; of the last chunk when there is no such item. */
  #placeOf(reached: (item: T) => boolean): number {
    const chunks = this.#chunks;
    // Most sets have one chunk.
    if (chunks.length <= 1) return 0;
    const found = lowerBound(chunks, (chunk) => reached(chunk.at(-1) as T));
    return Math.min(found, chunks.length - 1);
  }

  #holds(chunk: readonly T[], offset: number, item: T): boolean {
    return offset < chunk.length && this.#compare(chunk[offset] as T, item) === 0;
  }
}

function lowerBound<T>(items: readonly T[], reached: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (reached(items[middle] as T)) high = middle;
    else low = middle + 1;
  }
  return low;
}
