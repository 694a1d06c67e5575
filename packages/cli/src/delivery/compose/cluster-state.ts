import type { Route } from "@aether/core/internal/delivery/routing/spec";
import { nameInApplication } from "@aether/core/internal/workloads/names/words";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import {
  listApplicationNames,
  nameInBlueprint,
  type Application,
  type ClusterState,
} from "@aether/node/internal/delivery/compose/cluster-state";
import { listStoredVolumes } from "@aether/node/internal/delivery/compose/convert/stored-volumes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { readWorkload } from "../../base/placement/read.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import { orNew } from "../../workloads/tenancy/change.ts";

const servicesRoute = listRoute("applications", "list", "services", ({ name }) => name);

export async function readClusterState(api: Api, application: Application, ownTenant: string | undefined): Promise<ClusterState> {
  const { featureLevel, isNetworkEnforced } = await clientOf(api).cluster.level();
  const isTenant = (application.tenant ?? ownTenant) !== undefined;
  const grants = isTenant ? [] : (await clientOf(api).hostGrants.list()).grants;
  const names = listApplicationNames(application);
  return {
    featureLevel,
    isTenant,
    isEnforcing: isNetworkEnforced === true,
    hasHostNetworkGrant: grants.some((grant) => names.includes(grant.application) && grant.access.includes("host-network")),
    volumes: listStoredVolumes(application.name, (await allItems(api, volumesRoute, {})).items, application.renames),
    ...(await readRunning(api, application)),
  };
}

async function readRunning(api: Api, application: Application): Promise<Pick<ClusterState, "specs" | "routes">> {
  const names = listApplicationNames(application);
  const own = (await allItems(api, servicesRoute, {})).items.filter((service) => names.includes(service.application));
  const workloads = [
    ...own.flatMap((service) => service.sides.slice(0, 1).map(({ workload }) => ({ part: service, id: workload }))),
    ...(own[0]?.jobs ?? []).map((job) => ({ part: job, id: job.name })),
  ];
  const specs = new Map<string, WorkloadSpec>();
  for (const { part, id } of workloads) {
    const shown = await readWorkload(api, id).catch(orNew);
    if (shown !== null) specs.set(nameInBlueprint(application, nameInApplication(part)), shown.spec);
  }
  const routes = new Map<string, readonly Route[]>();
  for (const service of own) routes.set(nameInBlueprint(application, nameInApplication(service)), service.routes);
  return { specs, routes };
}
