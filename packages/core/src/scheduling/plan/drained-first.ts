/**
 * Which of a plan's orders wait until the proxies have taken their instances out of the routing. Only a release of an application's service
 * that has a routing has any.
 */
import { supports } from "../../cluster/cluster/state.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isReady, type Instance, type Workload } from "../../workloads/placement/instances.ts";
import { findOwningService } from "../../workloads/workload/owned.ts";
import type { Planner } from "./planner.ts";

export interface DrainedFirst {
  /** Orders for instances that have traffic. Their service takes them out of its routing, and writes each order when its instance is drained. */
  readonly afterDrain: readonly DomainEvent[];
  /** They take down the last ready instances, which come back. The entrances hold the requests until then. */
  readonly isRestarting: boolean;
}

export const noneDrained: DrainedFirst = { afterDrain: [], isRestarting: false };

export function drainedFirst(
  world: World,
  workload: Workload,
  instances: readonly Instance[],
  { takeDowns, restoreStops, leavingForGood }: Planner,
): DrainedFirst {
  if (takeDowns.length + restoreStops.length === 0 || !isRouted(world, workload)) return noneDrained;
  const ready = new Set(instances.flatMap(({ active }) => active.filter((each) => isReady(world, each)).map(({ id }) => id)));
  const ofReady = takeDowns.filter(({ id }) => ready.has(id));
  const takesLast = ofReady.length === ready.size;
  const isRestarting = takesLast && ofReady.some(({ id }) => !leavingForGood.has(id)) && supports(world, "heldRequests");
  // Without a hold, the drain of the last instance would only lengthen the outage.
  const drained = takesLast && !isRestarting ? [] : ofReady;
  // A restore drains also the last instance, because the request that the stop would cut may be a write.
  return { afterDrain: [...drained, ...restoreStops], isRestarting };
}

function isRouted(world: World, workload: Workload): boolean {
  const service = findOwningService(world, workload);
  return service !== undefined && world.get(routings, service.id) !== undefined;
}
