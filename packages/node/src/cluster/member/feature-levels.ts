/** Which feature level the members of a cluster read, by their peer status. */
import { nextFeatureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { floorLevel, isBelowFloor } from "@aether/core/internal/old-data/floor";
import { isClusterBelowFloor } from "@aether/core/internal/cluster/old-data/pause";
import type { EventStore } from "@aether/store/internal/types";
import type { PeerStatus } from "./peer-status.ts";

export type FeatureLevelStatus = Pick<PeerStatus, "member" | "level" | "uptimeMs" | "upgrading">;

/**
 * The level that every member reads and has run with for `settledMs`, if it is above the cluster's. `statuses` include this member's.
 * A cluster below the floor is paused, so it rises at once, and only to the floor.
 */
export function settledFeatureLevel(
  store: Pick<EventStore, "world" | "membership">,
  statuses: readonly FeatureLevelStatus[],
  settledMs: number,
): number | null {
  const reached = theCluster(store.world)?.row.featureLevel;
  if (reached === undefined) return null;
  const { voters, outgoing, learners } = store.membership;
  const isPaused = isBelowFloor(reached);
  const settled = statuses.filter(({ uptimeMs = 0, upgrading = false }) => (isPaused || uptimeMs >= settledMs) && !upgrading);
  const reads = new Map(settled.map(({ member, level = 0 }) => [member, level]));
  const next = nextFeatureLevel(reached, [...voters, ...outgoing, ...learners], reads);
  if (next === null || !isPaused) return next;
  return isBelowFloor(next) ? null : floorLevel;
}

/**
 * The level that an operator's finalization raises the cluster to. A paused cluster cannot remove a member, so there it leaves the silent
 * ones behind.
 */
export function finalFeatureLevel(
  store: Pick<EventStore, "world" | "membership">,
  statuses: readonly FeatureLevelStatus[],
): number | null {
  if (!isClusterBelowFloor(store.world)) return settledFeatureLevel(store, statuses, 0);
  return statuses.every(({ level = 0, upgrading = false }) => !isBelowFloor(level) && !upgrading) ? floorLevel : null;
}
