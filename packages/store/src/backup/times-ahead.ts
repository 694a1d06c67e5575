/** Which entries carry times that ran ahead of the clock: of such a time nobody can say what had been written by then. */
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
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

/** The stretch that a time (Unix milliseconds) lies in, or null. `clock` is what the clock shows: what is not recorded yet counts too. */
export async function stretchAt(store: Store, time: number, clock: number): Promise<Stretch | null> {
  const newest = store.moment().at;
  const recorded = theCluster(store.world)?.row.timesAhead ?? [];
  for (const one of newest - clock > aheadLeastMs ? [...recorded, { clock, log: newest }] : recorded) {
    // What has no later time than the clock showed had surely been written by then.
    const sure = await indexAt(store, one.clock);
    if (time >= one.log || time <= (await readEntryTime(store, sure))) continue;
    const to = (await indexAt(store, one.log)) ?? store.applied;
    return { from: (sure ?? store.stats().first - 1) + 1, to, aheadMs: one.log - one.clock };
  }
  return null;
}

/** The beginning of time for an entry that is not there. */
async function readEntryTime(store: Pick<EventStore, "entries">, index: number | null): Promise<number> {
  const page = index === null ? null : await store.entries(index, 1);
  return page === null || "compacted" in page ? Number.NEGATIVE_INFINITY : (page.entries[0]?.at ?? Number.NEGATIVE_INFINITY);
}
