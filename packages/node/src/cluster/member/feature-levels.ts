/** Which feature level the members of a cluster read, by their peer status. */
import { nextFeatureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import type { EventStore } from "@aether/store/internal/types";
import type { PeerStatus } from "./peer-status.ts";

export type FeatureLevelStatus = Pick<PeerStatus, "member" | "level" | "uptimeMs" | "upgrading">;

/** The level that every member reads and has run with for `settledMs`, if it is above the cluster's. `statuses` include this member's. */
export function settledFeatureLevel(
  store: Pick<EventStore, "world" | "membership">,
  statuses: readonly FeatureLevelStatus[],
  settledMs: number,
): number | null {
  const reached = theCluster(store.world)?.row.featureLevel;
  if (reached === undefined) return null;
  const { voters, outgoing, learners } = store.membership;
  const settled = statuses.filter(({ uptimeMs = 0, upgrading = false }) => uptimeMs >= settledMs && !upgrading);
  return nextFeatureLevel(
    reached,
    [...voters, ...outgoing, ...learners],
    new Map(settled.map(({ member, level = 1 }) => [member, level])),
  );
}
