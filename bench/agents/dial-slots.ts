/**
 * Bounds the handshakes that this process has under way. Thousands at once would block its one event loop for longer than an agent
 * waits for a connection, whatever the members do.
 */
let free = 256;
const waiting = new Set<() => void>();

/** Calls `dial` when a slot is free, which it must release. Returns what cancels the wait. */
export function takeSlot(dial: () => void): () => void {
  if (free > 0) {
    free -= 1;
    dial();
  } else waiting.add(dial);
  return () => waiting.delete(dial);
}

export function releaseSlot(): void {
  const [next] = waiting;
  if (next === undefined) free += 1;
  else {
    waiting.delete(next);
    next();
  }
}
