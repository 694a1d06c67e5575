/**
 * Lets one agent begin to dial in each turn of this process's event loop. Thousands in one turn would block it for longer than an agent waits for
 * a connection, whatever the members do. Nothing limits the dials that are under way: slow members face the whole fleet.
 */
const waiting = new Set<() => void>();
let scheduled = false;

/** Returns what cancels the wait. */
export function inTurn(dial: () => void): () => void {
  waiting.add(dial);
  if (!scheduled) setImmediate(takeTurn);
  scheduled = true;
  return () => waiting.delete(dial);
}

function takeTurn(): void {
  const [next] = waiting;
  scheduled = next !== undefined;
  if (next === undefined) return;
  waiting.delete(next);
  setImmediate(takeTurn);
  next();
}
