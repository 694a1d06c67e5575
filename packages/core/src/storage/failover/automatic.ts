/** What may leave a lost node without a proven fence, because its file has `failover` (docs/internals/fencing.md). */
import { agents } from "../../cluster/agent/state.ts";
import { isInherited } from "../../cluster/cluster/state.ts";
import type { World } from "../../kernel/world.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { placements, type PlacementRow } from "../../workloads/placement/state.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { failsOver } from "../../workloads/spec/failover.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { volumes } from "../volume/state.ts";

/** The permission ends with the entry that records the node's return, and so before its next lease. A recovery may have lost that entry. */
export function isFailoverAllowed(world: World, node: string, incarnation: number): boolean {
  const row = world.get(agents, node)?.row;
  if (row?.failoverIndex === undefined || row.incarnation !== incarnation || row.contact !== "lost") return false;
  return row.failoverIndex >= row.contactIndex && !isInherited(world, row.failoverIndex);
}

/** The placement's own revision counts, because a lost node has not heard of a later one. */
export function placementFailsOver(world: World, row: PlacementRow): boolean {
  const template = templateOf(world, row);
  return template !== undefined && failsOver(template);
}

export const volumeFailsOver = (world: World, id: string): boolean =>
  world.get(workloads, workloadOfVolume(world, id))?.row.spec.template.failoverMs !== undefined;

/** A volume counts by itself, since its node may die between two placements. */
export function awaitsFailover(world: World, node: string, incarnation: number): boolean {
  if (isFailoverAllowed(world, node, incarnation)) return false;
  if (world.by(volumes, "kept", node).some(({ id, row }) => row.replica !== null && volumeFailsOver(world, id))) return true;
  return world.by(placements, "exclusive", node).some(({ row }) => placementFailsOver(world, row));
}
