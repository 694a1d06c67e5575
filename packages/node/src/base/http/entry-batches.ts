/** Reads a range of the log, or its entries about one thing, in small batches. `readTurns` keeps long reads from blocking the event loop. */
import type { RecordedEntry } from "@aether/core/internal/kernel/event";
import { readTurns } from "@aether/store/internal/turns";
import type { EventStore } from "@aether/store/internal/types";

export interface EntryRange {
  readonly from: number;
  /** Included. */
  readonly to: number;
  readonly limit: number;
  /** "node/n2"; null for all entries. */
  readonly thing: string | null;
}

type Batches = AsyncGenerator<readonly RecordedEntry[]>;

const batchEntries = 256;
const batchBytes = 256 * 1024;

/** Ascending and without a gap: rejects when compaction overtakes the reader. */
export async function* entryBatches(store: EventStore, { from, to, limit, thing }: EntryRange): Batches {
  if (thing === null) return yield* consecutive(store, from, Math.min(to, from + limit - 1));
  const slash = thing.indexOf("/");
  for (let next = from, left = limit; left > 0 && next <= to;) {
    await readTurns.next();
    if (next < store.stats().historyFirst) throw overtaken(next);
    const found = await store.history(thing.slice(0, slash), thing.slice(slash + 1), next, left);
    for (const run of groupIntoRanges(found)) yield* consecutive(store, run.from, Math.min(to, run.to));
    left -= found.length;
    next = (found.at(-1) ?? to) + 1;
  }
}

async function* consecutive(store: EventStore, from: number, to: number): Batches {
  for (let next = from; next <= to;) {
    if (readTurns.due) await readTurns.next();
    const page = await store.entries(next, Math.min(batchEntries, to - next + 1), batchBytes);
    if ("compacted" in page || page.entries.length === 0) throw overtaken(next);
    yield page.entries;
    next = page.next;
  }
}

/** Neighbours are read together. */
function groupIntoRanges(indexes: readonly number[]): readonly { from: number; to: number }[] {
  const runs: { from: number; to: number }[] = [];
  for (const index of indexes) {
    const last = runs.at(-1);
    if (last?.to === index - 1) last.to = index;
    else runs.push({ from: index, to: index });
  }
  return runs;
}

const overtaken = (index: number): Error => new Error(`entry ${index} was compacted while it was being read`);
