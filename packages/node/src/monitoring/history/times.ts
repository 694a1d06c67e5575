/** Converts between times and indexes of the log. */
import { timesAheadOf } from "@aether/core/internal/cluster/cluster/state";
import { searchTimeOf } from "@aether/core/internal/cluster/cluster/search-time";
import type { EventStore } from "@aether/store/internal/types";

type Entries = Pick<EventStore, "entries">;

/** Null for an entry that is not held. */
export async function readEntryTime(store: Entries, index: number): Promise<number | null> {
  const page = await store.entries(index, 1);
  return "compacted" in page ? null : (page.entries[0]?.at ?? null);
}

/** The first index from `low` to `high` whose entry is later than `time`; `high` + 1 when none is. */
export async function firstAfter(
  store: Entries & Partial<Pick<EventStore, "world">>,
  time: number,
  low: number,
  high: number,
): Promise<number> {
  const stretches = store.world === undefined ? [] : timesAheadOf(store.world);
  let from = Math.max(1, low);
  let to = high + 1;
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    const at = (await readEntryTime(store, middle)) ?? -1;
    if (searchTimeOf({ index: middle, at }, stretches) > time) to = middle;
    else from = middle + 1;
  }
  return from;
}
