/** Below level 8, no row recorded that another application had taken a workload's id. Earlier events may so be another application's. */
import { theCluster } from "../cluster/cluster/state.ts";
import type { World } from "../kernel/world.ts";

/** The log index from which every handover is recorded. */
export const handoversKnownFrom = (world: World): number => theCluster(world)?.row.accessScopesIndex ?? 0;
