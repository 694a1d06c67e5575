import { setImmediate as nextTurn } from "node:timers/promises";

/**
 * Lets all who ask at about the same time share one call of `read`. Nobody gets a result whose reading began before they asked, so a counter
 * always includes what its reader has just caused.
 */
export function sharedRead<T>(read: () => Promise<T>): () => Promise<T> {
  let previous: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | undefined;
  const begin = async (): Promise<T> => {
    await previous;
    await nextTurn();
    next = undefined;
    const reading = read();
    previous = reading.catch(() => undefined);
    return reading;
  };
  return () => (next ??= begin());
}
