/** Reads a LevelDB iterator in pages. */

interface PagedIterator<Pair> {
  nextv(size: number): Promise<Pair[]>;
  close(): Promise<void>;
}

/** A page also ends at the iterator's limit of bytes. */
const pagePairs = 1_000;

/** LevelDB's thread reads the next page while the caller works on the present one. Closes the iterator. */
export async function* readPages<Pair>(iterator: PagedIterator<Pair>): AsyncIterable<readonly Pair[]> {
  try {
    for (let page = await iterator.nextv(pagePairs); page.length > 0;) {
      const next = iterator.nextv(pagePairs);
      // The caller may take its time, or never come back. A failure is thrown when it asks for that page.
      next.catch(() => undefined);
      yield page;
      page = await next;
    }
  } finally {
    await iterator.close();
  }
}
