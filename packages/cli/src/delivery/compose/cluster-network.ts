/** What the conversion of a Compose project asks of the cluster's network and ports. */
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import type { Route } from "@aether/core/internal/delivery/routing/spec";
import { levelSupports, type Feature } from "@aether/core/internal/kernel/features";
import { grantCommand } from "@aether/core/internal/workloads/spec/privileges";
import { clientOf, type Api } from "../../base/context/api.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { readFeatureLevel } from "../../base/context/require-feature-level.ts";
import type { ClusterNetwork } from "./convert/conversion.ts";

const routingsRoute = listRoute("routings", "list", "routings", ({ service }) => service);

/** That of a new cluster. */
export const usualNetwork: ClusterNetwork = { supports: () => true, isEnforcing: true, routed: [] };

export async function readClusterNetwork(api: Api, blueprint: Blueprint, isTenant: boolean): Promise<ClusterNetwork> {
  const level = await readFeatureLevel(api);
  const supports = (feature: Feature): boolean => levelSupports(level, feature);
  const isEnforcing = supports("privateNetwork") && (await clientOf(api).cluster.level()).isNetworkEnforced === true;
  const hostNetworkRemedy = await findHostNetworkRemedy(api, blueprint, { knowsHostAccess: supports("hostAccess"), isTenant });
  return { supports, isEnforcing, routed: await listRouted(api, blueprint), hostNetworkRemedy };
}

export const grantRemedy = (application: string): string =>
  `for its node's network, deploy again after: ${grantCommand(application, ["host-network"])}`;

/** Undefined if the application has the grant. A rename takes that along. */
async function findHostNetworkRemedy(
  api: Api,
  { name, renames }: Blueprint,
  { knowsHostAccess, isTenant }: { readonly knowsHostAccess: boolean; readonly isTenant: boolean },
): Promise<string | undefined> {
  if (isTenant) return "no tenant gets a node's network, so name each port that it needs in ports";
  if (!knowsHostAccess) return `upgrade the cluster; ${grantRemedy(name)}`;
  const { grants } = await clientOf(api).hostGrants.list();
  const own = grants.filter(({ application }) => application === name || application === renames?.application);
  return own.some(({ access }) => access.includes("host-network")) ? undefined : grantRemedy(name);
}

async function listRouted(api: Api, blueprint: Blueprint): Promise<readonly string[]> {
  const proxies = blueprint.services.filter(({ workload }) => workload.file.ports?.some(({ host }) => host === 80));
  if (proxies.length === 0) return [];
  const routesOf = await readRoutes(api, blueprint);
  return proxies.map(({ name }) => name).filter((name) => routesOf(name).length > 0);
}

/** The routes that each service has now, by the name that the blueprint gives it. */
export async function readRoutes(
  api: Api,
  { name: application, renames }: Blueprint,
): Promise<(name: string) => readonly Route[]> {
  const { items } = await allItems(api, routingsRoute, {});
  return (name) => {
    const formerName = renames?.parts?.find(({ to }) => to === name)?.from ?? name;
    const fullNames = [application, renames?.application ?? application].flatMap((each) => [
      `${each}/${name}`,
      `${each}/${formerName}`,
    ]);
    // A member of 0.6.0 gives no full names, and its ids are the names.
    return items.find(({ service, fullName = `${application}/${service}` }) => fullNames.includes(fullName))?.routes ?? [];
  };
}
