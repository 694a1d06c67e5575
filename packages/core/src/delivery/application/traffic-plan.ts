/** The routing that a service's sides ask for. */
import type { World } from "../../kernel/world.ts";
import { placements } from "../../workloads/placement/state.ts";
import { whole } from "../release/rollout.ts";
import { usesHttp2 } from "../routing/features.ts";
import { servingInstances } from "../routing/instances.ts";
import { sideHeader } from "../routing/plan.ts";
import { defaultDrain, routeText, type Route, type Routing, type Rule } from "../routing/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { newestReady, type Side, type Sides } from "./sides.ts";
import type { Service } from "./state.ts";

/** `leaving`: placements that are to be drained although they are ready. */
export function planRouting(
  world: World,
  { id, row }: Service,
  { deployment, stable, running, split }: Sides,
  leaving: readonly string[],
): Routing {
  const [first, second] = running;
  const { drain = defaultDrain, concurrency = 0 } = (first ?? stable)?.release ?? {};
  // A candidate's new routes are claimed from the start, so that nobody takes them before it completes.
  const routes = distinct(running.flatMap(({ release }) => release.routes));
  const isHidden = stable === undefined && split === null;
  const weightOf = (side: Side): number => {
    if (second === undefined) return whole;
    const candidateWeight = split ?? 0;
    return side === second ? candidateWeight : whole - candidateWeight;
  };
  const sides = running.map((side) => ({
    name: side.workload,
    weight: weightOf(side),
    instances: isHidden ? [] : listed(world, id, side).filter((instance) => !leaving.includes(instance.id)),
    ...(usesHttp2(side.release) && { http2: true as const }),
  }));
  const plain = {
    tenant: row.tenant,
    routes,
    sides: routes.length === 0 ? [] : sides,
    rules: [],
    sticky: null,
    drain,
    concurrency,
  };
  if (routes.length === 0 || first === undefined || second === undefined || deployment === undefined || split === null)
    return plain;
  const rules: Rule[] = [
    { by: "header", name: sideHeader, value: "stable", side: first.workload },
    { by: "header", name: sideHeader, value: "candidate", side: second.workload },
    ...deployment.row.rollout.matches.map((match) => ({ ...match, side: second.workload })),
  ];
  return { ...plain, rules, sticky: split > 0 && split < whole ? deployment.id : null };
}

/** The side's ready instances, of any revision: a release in place serves from old and new instances at once. */
function listed(world: World, service: string, { workload, size }: Side) {
  if (world.get(workloads, workload)?.row.spec.service !== service) return [];
  const ready = new Set(newestReady(world, world.by(placements, "workload", workload), size).map(({ id }) => id));
  return servingInstances(world, workload).filter(({ id }) => ready.has(id));
}

const distinct = (routes: readonly Route[]): readonly Route[] =>
  routes.filter((route, at) => routes.findIndex((other) => routeText(other) === routeText(route)) === at);
