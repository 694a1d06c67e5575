/** Makes a member's own peer status, for the daemon and the simulator. */
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import type { CoreStatus } from "@aether/raft/internal/types";
import type { EventStore } from "@aether/store/internal/types";
import type { PeerStatus } from "./peer-status.ts";
import { clusterRow, nodeRows } from "./rows.ts";
import { watermarksOfLeader, type Watermark, type Watermarks } from "./watermarks.ts";

type Fields = Pick<
  PeerStatus,
  | "clusterId"
  | "node"
  | "build"
  | "member"
  | "address"
  | "clock"
  | "term"
  | "last"
  | "leader"
  | "floors"
  | "uptimeMs"
  | "upgrading"
  | "selected"
>;

/** Peer status from what a node knows; `store` is null while it has none open. */
export function composeStatus({ store, ...fields }: Fields & { readonly store: EventStore | null }): PeerStatus {
  return {
    ...fields,
    level: featureLevel,
    clusterLevel: storedFeatureLevel(store),
    initialised: store !== null && clusterRow(store.world) !== undefined,
    applied: store?.applied ?? 0,
    voters: store?.membership.voters ?? [],
    learners: store?.membership.learners ?? [],
    checkpoints: store?.checkpoints ?? [],
    nodes: store === null ? [] : nodeRows(store.world),
  };
}

export const storedFeatureLevel = (store: EventStore | null): number => (store === null ? 1 : featureLevelOf(store.world));

/** What is on file, raised by what a leader knows at this very moment. `status` is null while the member takes no part. */
export function watermarksNow(watermarks: Watermarks, status: CoreStatus | null): Record<string, Watermark> {
  if (status !== null) for (const [member, watermark] of watermarksOfLeader(status)) watermarks.raise(member, watermark);
  return watermarks.all();
}
