/** What the services on a node mean for its turn in an operation that drains it: their `min_available`, and their primaries. */
import type { World } from "../../kernel/world.ts";
import { isTiedByData } from "../../workloads/placement/decide.ts";
import { holdsPrimaryRole } from "../../workloads/placement/roles.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import { countReady, explainShortfall } from "../../scheduling/plan/availability-budget.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { minAvailableOf } from "../../workloads/workload/stopped-instances.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { Conflict } from "./kind.ts";

/**
 * The scheduler would hold the drain too. But a drain that has begun has stopped the node's other instances, and fails at its deadline.
 * Only exclusive instances count, since the others get a second placement before they stop.
 */
export const availabilityConflict =
  (world: World): Conflict =>
  (node, busy) => {
    const exclusive = world.by(placements, "exclusive", node).filter((placement) => isReady(world, placement));
    for (const [name, here] of Map.groupBy(exclusive, ({ row }) => row.workload)) {
      const workload = world.get(workloads, name);
      if (workload === undefined || minAvailableOf(world, workload) === 0) continue;
      // Instances that can run elsewhere move one at a time, after those that stay down.
      const tiedCount = here.filter(({ row }) => row.stay === true || isTiedByData(world, row)).length;
      const downCount = Math.min(here.length, tiedCount + 1);
      const staying = world
        .by(placements, "workload", name)
        .filter(({ row }) => !busy.has(row.node) && Number(row.slot) < workload.row.spec.replicas);
      const shortfall = explainShortfall(world, workload, countReady(world, staying) - downCount);
      if (shortfall !== null) return shortfall;
    }
    return null;
  };

/** Such a node goes after the others, so that the role moves once, and to a node that has had its turn. */
export const carriesPrimary = (world: World, node: string): boolean =>
  world.by(placements, "node", node).some(({ row }) => isActive(row) && holdsPrimaryRole(row));
