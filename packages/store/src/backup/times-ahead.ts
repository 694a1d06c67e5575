/** Finds stretches of the log whose timestamps ran ahead of the real clock. A time within one cannot be mapped to a log position. */
import { timesAheadOf, type TimesAhead } from "@aether/core/internal/cluster/cluster/state";
import { aheadLeastMs } from "@aether/core/internal/cluster/cluster/times-ahead";
import type { EventStore } from "../types.ts";
import { indexAt } from "./world-at.ts";

export interface Stretch {
  /** The entries in it. */
  readonly from: number;
  readonly to: number;
  /** How far their times were ahead when it was noticed. */
  readonly aheadMs: number;
}

type Store = Pick<EventStore, "applied" | "stats" | "entries" | "world" | "moment">;

/** The stretch that `time` (Unix milliseconds) lies in, or null. `clock` is the current time, which reveals a stretch not yet recorded. */
export async function stretchAt(store: Store, time: number, clock: number): Promise<Stretch | null> {
  const newest = store.moment().at;
  const recorded = timesAheadOf(store.world);
  const all: readonly TimesAhead[] = newest - clock > aheadLeastMs ? [...recorded, { clock, log: newest }] : recorded;
  for (const one of all) {
    // Entries up to the clock's reading at that moment have trustworthy times. The stretch begins after them.
    const { rewound } = one;
    const sureUntil = Math.min(one.clock, (rewound?.at ?? Infinity) - 1);
    const sure = await indexAt(store, sureUntil, recorded);
    if (time >= (rewound?.at ?? one.log) || time <= (await readEntryTime(store, sure))) continue;
    const to = rewound === undefined ? ((await indexAt(store, one.log, recorded)) ?? store.applied) : rewound.index - 1;
    return { from: (sure ?? store.stats().first - 1) + 1, to, aheadMs: one.log - one.clock };
  }
  return null;
}

/** The entry's timestamp, or -Infinity if the log does not hold it. */
async function readEntryTime(store: Pick<EventStore, "entries">, index: number | null): Promise<number> {
  const page = index === null ? null : await store.entries(index, 1);
  return page === null || "compacted" in page ? Number.NEGATIVE_INFINITY : (page.entries[0]?.at ?? Number.NEGATIVE_INFINITY);
}
