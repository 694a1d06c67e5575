/** Says which service a drain protects while it waits. The rule itself is in availability-budget.ts. */
import type { World } from "../../kernel/world.ts";
import { placements } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { listTiedVolumes } from "../../storage/volume/state.ts";
import { isDrainedAway } from "./leaving-node.ts";
import { planWorkload } from "./plan.ts";
import { instanceNameOf } from "../../workloads/workload/stopped-instances.ts";

/** As a clause, or null. Only exclusive instances are asked about: the others get a second placement before they stop. */
export function explainHeldDrain(world: World, node: string, now: number): string | null {
  const exclusive = world.by(placements, "exclusive", node).filter((placement) => isReady(world, placement));
  for (const [name, here] of Map.groupBy(exclusive, ({ row }) => row.workload)) {
    const workload = world.get(workloads, name);
    if (workload === undefined) continue;
    const { holds } = planWorkload(world, workload, now);
    const held = here.find(({ id }) => holds.has(id));
    if (held !== undefined) return `${instanceNameOf(world, workload, held.row.slot)} runs on: ${holds.get(held.id)?.why}`;
  }
  return null;
}

/** As a clause, or null. */
export function explainVolumeMoves(world: World, node: string): string | null {
  const next = listTiedVolumes(world, node).find((volume) => isDrainedAway(world, volume));
  return next === undefined ? null : `${next.id} has yet to move; see: aether operation list`;
}
