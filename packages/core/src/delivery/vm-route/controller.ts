/** Keeps each VM route's routing on the machines that serve, also while whoever has set the route is away. */
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import { routings } from "../routing/state.ts";
import { SyncVmRoute } from "./commands.ts";
import { syncEvents } from "./plan.ts";
import { routingPrefix, vmRoutes } from "./state.ts";

export const vmRouteController: Controller = {
  name: "vm-routes",
  reconcile(world, wakeup) {
    const review = (name: string) => (syncEvents(world, name).length === 0 ? [] : [name]);
    const declared = reviewEach(world, wakeup, [vmRoutes], review);
    // A restore that removes a route leaves its routing.
    const routed = reviewEach(world, wakeup, [routings], (id) =>
      id.startsWith(routingPrefix) ? review(id.slice(routingPrefix.length)) : [],
    );
    return [...new Set([...declared, ...routed])].map((name) => SyncVmRoute.of(name, {}));
  },
};
