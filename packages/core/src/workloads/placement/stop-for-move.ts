import { supports } from "../../cluster/cluster/state.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { serviceIdOf } from "../workload/state.ts";
import { PlacementStopOrdered, PlacementStopRequested } from "./events.ts";
import { isActive, type Placement } from "./state.ts";

/**
 * Stops the placements whose data is about to move. The stop of a service's only routed instance is left to the scheduler, which first lets
 * the entrances hold its requests. No placement gets a second order.
 */
export function stopForMove(world: World, users: readonly Placement[]): readonly DomainEvent[] {
  return users.flatMap((user) => {
    if (!isActive(user.row) || user.row.stopRequested === true) return [];
    const isHeldFirst = supports(world, "heldRequests") && isOnlyRouted(world, user);
    return isHeldFirst ? PlacementStopRequested.of(user.id, {}) : PlacementStopOrdered.of(user.id, { reason: "moved" });
  });
}

function isOnlyRouted(world: World, { id, row }: Placement): boolean {
  const sides = world.get(routings, serviceIdOf(world, row.workload))?.row.routing.sides ?? [];
  const routed = sides.flatMap(({ instances }) => instances);
  return routed.length === 1 && routed[0]?.id === id;
}
