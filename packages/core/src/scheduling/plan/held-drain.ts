/** Says which service a drain protects while it waits. The rule itself is in availability-budget.ts. */
import type { World } from "../../kernel/world.ts";
import { placements, instanceOf, isActive, type Placement } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isReady, listInstances } from "../../workloads/placement/instances.ts";
import { listTiedVolumes } from "../../storage/volume/state.ts";
import { isDrainedAway } from "./leaving-node.ts";
import { planWorkload } from "./plan.ts";
import { instanceNameOf } from "../../workloads/workload/stopped-instances.ts";
import { AvailabilityBudget } from "./availability-budget.ts";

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

/** Why a drain may not stop these instances together yet, or null. The limits are those of any instance that it stops. */
export function whyUsersRunOn(world: World, users: readonly Placement[], now: number): string | null {
  const active = users.filter(({ row }) => isActive(row));
  const job = active.find(({ row }) => row.workloadType === "job");
  if (job !== undefined) return `${instanceOf(job.id)} runs to its end`;
  for (const [name, own] of Map.groupBy(active, ({ row }) => row.workload)) {
    const workload = world.get(workloads, name);
    if (workload === undefined) continue;
    const budget = new AvailabilityBudget(world, workload, listInstances(world, workload), now);
    for (const placement of own) budget.tryTakeDown(placement, "move");
    // Instances that share a volume can only stop together, so nothing but `min_available` holds them.
    const hold = [...budget.holds.values()].find(({ by }) => own.length === 1 || by === "min-available");
    if (hold !== undefined) return hold.why;
  }
  return null;
}
