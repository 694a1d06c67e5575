/** The groups that the files put an instance into (docs/internals/network.md). */
import { findAlias } from "../../delivery/application/alias.ts";
import { services } from "../../delivery/application/state.ts";
import { deploymentsOf } from "../../delivery/deployment/state.ts";
import { workloadName } from "../../delivery/release/release.ts";
import { portOfRoute } from "../../delivery/release/route-ports.ts";
import type { Route } from "../../delivery/routing/spec.ts";
import type { World } from "../../kernel/world.ts";
import { findOwner, mayUse } from "../../workloads/names/grant.ts";
import type { PlacementRow } from "../../workloads/placement/state.ts";
import { toRemoteCheck } from "../../workloads/spec/checks.ts";
import { hasMetricsPort } from "../../workloads/spec/private-network.ts";
import type { Template, WorkloadSpec } from "../../workloads/spec/spec.ts";
import { templateAt, workloads } from "../../workloads/workload/state.ts";
import { groups, type Group } from "../policy/groups.ts";
import { defaultNetwork, networksOf } from "../../workloads/spec/container-networks.ts";
import type { Membership } from "./events.ts";
import { listUsedServices } from "../../workloads/spec/bindings.ts";

/** An instance follows the template of its own revision. The groups are sorted, and lack that of its node. */
export function groupsOf(world: World, { workload, revision }: Pick<PlacementRow, "workload" | "revision">): Membership {
  const row = world.get(workloads, workload)?.row;
  const template = row && templateAt(row, revision);
  if (row === undefined || template === undefined) return { groups: [] };
  const { spec } = row;
  const tenant = spec.tenant ?? null;
  const routedPorts = findRoutedPorts(template, routesTo(world, workload, spec));
  const all = [
    ...homeGroups(world, workload, spec, template),
    ...(spec.type === "job" ? [] : [groups.service(tenant, workload), groups.service(tenant, spec.service ?? workload)]),
    ...listUsedServices(template).flatMap((id) => usesGroup(world, tenant, id) ?? []),
    ...(routedPorts.length > 0 ? [groups.routed] : []),
    ...(hasMetricsPort(template) ? [groups.metrics(null), groups.metrics(tenant)] : []),
    ...(template.scrapesMetrics === true ? [groups.scrapers(tenant)] : []),
  ];
  const alias = findAlias(world, workload);
  return {
    ...(alias !== undefined && alias !== workload && { alias }),
    groups: [...new Set(all)].toSorted(),
    ...(routedPorts.length > 0 && { routedPorts }),
  };
}

/** Where it reaches and is reached at any port. A daemon has no such group, since that would make all nodes peers of each other. */
function homeGroups(world: World, workload: string, spec: WorkloadSpec, { container = {} }: Template): readonly Group[] {
  const tenant = spec.tenant ?? null;
  const application = applicationOf(world, spec);
  const families = [
    ...(application === undefined ? [] : [groups.application(tenant, application)]),
    ...(container.peerGroup === undefined ? [] : [groups.peers(tenant, container.peerGroup)]),
  ];
  const [family] = families;
  const ofNetworks = networksOf(container.networks).flatMap((name) =>
    name === defaultNetwork || family === undefined ? families : groups.network(family, name),
  );
  return application !== undefined || spec.type === "daemon" ? ofNetworks : [groups.workload(tenant, workload), ...ofNetworks];
}

export const applicationOf = (world: World, spec: WorkloadSpec): string | undefined =>
  spec.application ?? serviceOf(world, spec)?.row.application;

/** A removed service's id may have passed to another tenant while its instances stop. */
function serviceOf(world: World, { service, tenant }: WorkloadSpec) {
  const found = service === undefined ? undefined : world.get(services, service);
  return found?.row.tenant === (tenant ?? null) ? found : undefined;
}

function usesGroup(world: World, tenant: string | null, id: string): Group | undefined {
  // A service that does not exist yet is probably the user's own. Its way is then open as soon as it has an address.
  const owner = findOwner(world, id) ?? { tenant, sharedWith: [] };
  return mayUse(tenant, owner) ? groups.uses(owner.tenant, id) : undefined;
}

/**
 * During a deployment each release serves the routes of both. A release that no longer runs keeps its own, because its instances still have
 * connections while they drain.
 */
function routesTo(world: World, workload: string, spec: WorkloadSpec): readonly Route[] {
  const service = serviceOf(world, spec);
  if (service === undefined) return [];
  const { stable, previous } = service.row;
  const releasesIn = (index: "service" | "open") => deploymentsOf(world, service.id, index).map(({ row }) => row.release);
  const present = [...(stable === null ? [] : [stable]), ...releasesIn("open")];
  const isOwn = (release: (typeof present)[number]): boolean => workloadName(service.id, release) === workload;
  const own = present.find(isOwn) ?? [...(previous === null ? [] : [previous]), ...releasesIn("service")].find(isOwn);
  return [...present, ...(own === undefined ? [] : [own])].flatMap(({ routes }) => routes);
}

/** An entrance makes the instance's check by itself while it hears no leader. */
function findRoutedPorts(template: Template, routes: readonly Route[]): readonly string[] {
  const names = routes.flatMap((route) => portOfRoute(template.ports, route)?.name ?? []);
  if (names.length === 0) return [];
  return [...new Set([...names, toRemoteCheck(template)?.port ?? []].flat())].toSorted();
}
