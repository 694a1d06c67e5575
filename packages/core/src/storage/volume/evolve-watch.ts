/** What the events of workloads/placement/volume-watch.ts do to a volume's row. */
import type { EventContext } from "../../kernel/event.ts";
import type { VolumeEvent, VolumeRenewed } from "./events.ts";
import { leftoversMax, leftoversWith } from "./evolve-leftovers.ts";
import type { VolumeRow } from "./row.ts";

type WatchEvent = Extract<VolumeEvent, { type: `Volume${"Watched" | "FoundEmpty" | "WatchEnded" | "Renewed"}` }>;

const watchEventTypes = new Set<string>(["VolumeWatched", "VolumeFoundEmpty", "VolumeWatchEnded", "VolumeRenewed"]);
export const isWatchEvent = (event: VolumeEvent): event is WatchEvent => watchEventTypes.has(event.type);

export function evolveWatch(row: VolumeRow, event: WatchEvent, context: EventContext): VolumeRow {
  switch (event.type) {
    case "VolumeWatched":
      return { ...withoutWatch(row), isWatched: true };
    case "VolumeFoundEmpty":
      return { ...row, empty: { index: context.index, incarnation: event.incarnation } };
    case "VolumeWatchEnded":
      return withoutWatch(row);
    case "VolumeRenewed":
      return renewed(row, event, context);
  }
}

export const withoutEmpty = ({ empty: _empty, ...row }: VolumeRow): VolumeRow => row;
export const withoutWatch = ({ isWatched: _isWatched, ...row }: VolumeRow): VolumeRow => withoutEmpty(row);

/** On another node it counts as a promotion, so that a recovery which loses this entry still finds the data that it gets there. */
function renewed(row: VolumeRow, event: typeof VolumeRenewed.Type, { index, at }: EventContext): VolumeRow {
  const { node, generation } = event;
  const epoch = { generation, index };
  const fresh = { ...withoutEmpty(row), node, index, used: false };
  // A host that has joined again goes on with its folder, and one without a folder makes it.
  if (node === row.node) return fresh;
  const withFormerNode = (nodes: readonly string[] | undefined) => [...new Set(nodes).add(row.node)].slice(-leftoversMax);
  return {
    ...fresh,
    madeAt: epoch,
    promoted: { epoch, from: row.node, at, lossMs: null },
    leftovers: leftoversWith(row, row.node, null),
    ...(event.isUnreported && {
      failedOverFrom: withFormerNode(row.failedOverFrom),
      leftEmptyOn: withFormerNode(row.leftEmptyOn),
    }),
  };
}
