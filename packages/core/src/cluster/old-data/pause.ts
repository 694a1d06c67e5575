/**
 * No rule decides at a feature level below 8. A member applies the log of such a cluster, but as its leader it pauses the cluster: it takes
 * only the commands of an upgrade, and raises the level as soon as every member reads it (docs/internals/cluster.md).
 */
import { RaiseFeatureLevel } from "../cluster/commands.ts";
import { theCluster } from "../cluster/state.ts";
import { BeginDisruption, EndDisruption } from "../disruption/commands.ts";
import { CompleteUpgrade, RecordMemberUpgraded, StartUpgrade, StopUpgrade } from "../upgrade/commands.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { isBelowFloor } from "../../old-data/floor.ts";

export const isClusterBelowFloor = (world: World): boolean => isBelowFloor(theCluster(world)?.row.featureLevel);

/** Members of old releases may still be applying the log, so the events of these commands must stay as those releases wrote them. */
const upgradeCommands: ReadonlySet<string> = new Set(
  [StartUpgrade, RecordMemberUpgraded, StopUpgrade, CompleteUpgrade, BeginDisruption, EndDisruption, RaiseFeatureLevel].map(
    ({ type }) => type,
  ),
);

/** What the leader of a cluster below the floor answers to a command, or null if it decides it. */
export const refuseBelowFloor = (commandType: string): Rejection | null => (upgradeCommands.has(commandType) ? null : paused);

const paused = reject(
  "not_ready",
  "the cluster is paused until every member runs the new version; its workloads keep running",
  "finish the upgrade: aether cluster upgrade; if a member is gone for good: aether cluster upgrade --finalize",
);
