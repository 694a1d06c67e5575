/** The routing that a service's sides ask for. */
import type { World } from "../../kernel/world.ts";
import { placements } from "../../workloads/placement/state.ts";
import { isWithheld } from "../deployment/state.ts";
import type { ServiceRelease } from "../release/release.ts";
import { whole } from "../release/rollout.ts";
import { needsHttps, portOfRoute } from "../release/route-ports.ts";
import { withGuardsOf } from "../routing/guards.ts";
import { servingInstances } from "../routing/instances.ts";
import { sideHeader, defaultDrain, isHttp, routeText } from "../routing/plan.ts";
import type { Instance, Route, Routing, Rule, Target } from "../routing/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isStoppedIn, newestReady, type Side, type Sides } from "./sides.ts";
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
  // Its guards count from the start too: a visitor can choose the candidate, which may show what they are to protect.
  const routes = distinct(running.flatMap(({ release }) => release.routes)).map((route) =>
    withGuardsOf(route, second && sameRouteIn(second.release, route)),
  );
  const isHidden = stable === undefined && split === null;
  const weightOf = (side: Side): number => {
    if (second === undefined) return whole;
    const candidateWeight = split ?? 0;
    return side === second ? candidateWeight : whole - candidateWeight;
  };
  const sides = running.map((side) => {
    const targets = routes.flatMap((route) => planTarget(side.release, route) ?? []);
    const instances = isHidden ? [] : listed(world, { id, row }, side).filter((instance) => !leaving.includes(instance.id));
    return {
      name: side.workload,
      weight: weightOf(side),
      instances: targets.length === 0 ? instances : withNamedPorts(world, side.workload, instances, targets),
      ...(speaksHttp2(side.release, side.release.spec.template.ports[0]?.name) && { http2: true as const }),
      ...(targets.length > 0 && { targets }),
    };
  });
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
  const matches = isWithheld(deployment.row) ? [] : deployment.row.rollout.matches;
  const rules: Rule[] = [
    { by: "header", name: sideHeader, value: "stable", side: first.workload },
    { by: "header", name: sideHeader, value: "candidate", side: second.workload },
    ...matches.map((match) => ({ ...match, side: second.workload })),
  ];
  return { ...plain, rules, sticky: split > 0 && split < whole ? deployment.id : null };
}

const sameRouteIn = ({ routes }: ServiceRelease, route: Route): Route | undefined =>
  routes.find((own) => routeText(own) === routeText(route));

const speaksHttp2 = ({ routes, spec: { template } }: ServiceRelease, port: string | undefined): boolean =>
  routes.some((route) => isHttp(route) && route.protocol !== undefined && portOfRoute(template.ports, route)?.name === port);

/**
 * How the release serves the route. Undefined: on its first port, without TLS. Each release follows its own version of the route, since a
 * port may have been renamed. A route that only the other release has leads to the port of the same name, if there is one.
 */
function planTarget(release: ServiceRelease, route: Route): Target | undefined {
  const { ports } = release.spec.template;
  const own = sameRouteIn(release, route) ?? route;
  const isHttps = needsHttps(ports, own);
  const port = own.to ?? ports[0]?.name;
  if (port === undefined || (port === ports[0]?.name && !isHttps)) return undefined;
  const isHttp2 = isHttp(route) && speaksHttp2(release, port);
  return { route: routeText(route), port, ...(isHttp2 && { http2: true }), ...(isHttps && { https: true }) };
}

function withNamedPorts(world: World, workload: string, instances: readonly Instance[], targets: readonly Target[]) {
  const portsById = new Map(instances.map(({ id }) => [id, new Array<readonly [string, number]>()]));
  for (const name of new Set(targets.map(({ port }) => port)))
    for (const { id, port } of servingInstances(world, workload, name)) portsById.get(id)?.push([name, port]);
  return instances.map((instance) => ({ ...instance, ports: Object.fromEntries(portsById.get(instance.id) ?? []) }));
}

/** The side's ready instances, of any revision: a release in place serves from old and new instances at once. */
function listed(world: World, service: Pick<Service, "id" | "row">, { workload, slots }: Side) {
  if (world.get(workloads, workload)?.row.spec.service !== service.id) return [];
  const unstopped = world.by(placements, "workload", workload).filter(({ row }) => !isStoppedIn(service.row, row.slot));
  const ready = new Set(newestReady(world, unstopped, slots).map(({ id }) => id));
  return servingInstances(world, workload).filter(({ id }) => ready.has(id));
}

const distinct = (routes: readonly Route[]): readonly Route[] =>
  routes.filter((route, at) => routes.findIndex((other) => routeText(other) === routeText(route)) === at);
