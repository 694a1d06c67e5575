/** Which of a plan's orders wait until the proxies have taken their instances out of the routing. */
import { routings } from "../../delivery/routing/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isReady, type Instance, type Workload } from "../../workloads/placement/instances.ts";
import { findOwningService } from "../../workloads/workload/owned.ts";

/**
 * The orders that wait until the proxies have drained their instances. None waits if no other instance would serve: the drain would only
 * lengthen the outage.
 */
export function drainedFirst(
  world: World,
  workload: Workload,
  instances: readonly Instance[],
  orders: readonly DomainEvent[],
): readonly DomainEvent[] {
  if (orders.length === 0 || !isRouted(world, workload)) return [];
  const ready = new Set(instances.flatMap(({ active }) => active.filter((each) => isReady(world, each)).map(({ id }) => id)));
  const ofReady = orders.filter(({ id }) => ready.has(id));
  return ofReady.length < ready.size ? ofReady : [];
}

export function isRouted(world: World, workload: Workload): boolean {
  const service = findOwningService(world, workload);
  return service !== undefined && world.get(routings, service.id) !== undefined;
}
