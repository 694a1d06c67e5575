/** How far back a member's log is to reach, and how far it does. */
import { historyRetentionOf } from "@aether/core/internal/cluster/cluster/retention";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { registry } from "@aether/core/internal/registry";
import { Kind, type LogView } from "@aether/raft/internal/types";
import { decodeCurrent } from "@aether/store/internal/events/entry-codec";
import type { LogRetention } from "@aether/store/internal/types";
import type { RunningMember } from "../../cluster/member/member.ts";
import { firstAfter, readEntryTime } from "./times.ts";

/** Raft's own entries have no time. There are never many in a row. */
const untimedMax = 64;

export const logRetention = (keepEntries: () => number): LogRetention => ({
  async oldestWanted(store) {
    const { ageMs } = historyRetentionOf(store.world, keepEntries());
    if (ageMs === undefined) return store.applied + 1;
    const { first } = store.stats();
    const wanted = await firstAfter(store, store.moment().at - ageMs, first, store.applied);
    // A log begins with entries that have no time. Without them it could no longer be replayed from the empty world.
    return (await readEntryTime(store, wanted - 1)) === 0 ? first : wanted;
  },
  bytesMax: cachedBytesMax(keepEntries),
});

/** The store asks after each commit, so the configuration is parsed again only when it may have changed. */
function cachedBytesMax(keepEntries: () => number): LogRetention["bytesMax"] {
  let known: { readonly cluster: unknown; readonly keep: number; readonly bytesMax: number | undefined } | undefined;
  return ({ world }) => {
    const cluster = theCluster(world)?.row;
    const keep = keepEntries();
    if (known?.keep !== keep || known.cluster !== cluster)
      known = { cluster, keep, bytesMax: historyRetentionOf(world, keep).bytesMax };
    return known.bytesMax;
  };
}

/** A member's status must not wait for its disk, so the time is read once after each compaction. */
const oldestTimes = new WeakMap<LogView, { readonly first: number; readonly at: number }>();

export function describeHistory({ store, storage }: Pick<RunningMember, "store" | "storage">, keepEntries: number) {
  const since = readOldestTime(storage.view, store.applied) ?? store.moment().at;
  return { since, bytes: storage.stats().bytes, ...historyRetentionOf(store.world, keepEntries) };
}

function readOldestTime(log: LogView, applied: number): number | undefined {
  const first = log.first();
  const known = oldestTimes.get(log);
  if (known?.first === first) return known.at;
  for (let index = first; index <= Math.min(applied, first + untimedMax); index++) {
    const entries = log.read(index, index + 1, 0);
    if (entries === "compacted" || entries[0]?.kind !== Kind.normal) continue;
    const { at } = decodeCurrent(entries[0].data, registry);
    oldestTimes.set(log, { first, at });
    return at;
  }
  return undefined;
}
