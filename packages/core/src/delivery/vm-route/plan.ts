/** The routing that a VM route asks for. */
import { agents } from "../../cluster/agent/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isActive, isServing, placements } from "../../workloads/placement/state.ts";
import { removeRouting, setRouting } from "../routing/change.ts";
import { defaultDrain } from "../routing/plan.ts";
import { wholeWeight } from "../routing/bounds.ts";
import type { Instance, Routing } from "../routing/spec.ts";
import type { VmRoute } from "./events.ts";
import { routingPrefix, vmRoutes } from "./state.ts";

export function planRouting(world: World, route: VmRoute): Routing {
  const { tenant, port, allow } = route;
  return {
    tenant,
    routes: [{ port, ...(allow && { allow }) }],
    sides: [{ name: "machines", weight: wholeWeight, instances: listInstances(world, route) }],
    rules: [],
    sticky: null,
    drain: defaultDrain,
    concurrency: 0,
  };
}

/** What makes the routing follow the route. A restore may bring a route whose port is taken, and that route gets no routing. */
export function syncEvents(world: World, name: string): readonly DomainEvent[] {
  const route = world.get(vmRoutes, name)?.row;
  const set = route && setRouting(world, routingPrefix + name, planRouting(world, route));
  return set === undefined || "rejected" in set ? removeRouting(world, routingPrefix + name) : set.events;
}

function listInstances(world: World, { workloads, tenant, to }: VmRoute): readonly Instance[] {
  const serving = [...new Set(workloads)]
    .toSorted()
    .flatMap((workload) => world.by(placements, "workload", workload))
    .flatMap(({ id, row }) => {
      const host = row.nic?.address ?? row.nic?.found?.address;
      // A purged workload's name may have gone to another tenant.
      if (host === undefined || (row.tenant ?? null) !== tenant || !isActive(row) || !isServing(row)) return [];
      return [{ instance: { id, host, port: to }, isHeard: world.get(agents, row.node)?.row.contact !== "lost" }];
    });
  const heard = serving.filter(({ isHeard }) => isHeard);
  // A guest runs on when only its node's agent is gone, so the last machines stay listed.
  return (heard.length > 0 ? heard : serving).map(({ instance }) => instance);
}
