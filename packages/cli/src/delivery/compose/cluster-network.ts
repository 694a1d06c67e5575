/** What the conversion of a Compose project asks of the cluster's network and ports. */
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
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

async function listRouted(api: Api, { name: application, services }: Blueprint): Promise<readonly string[]> {
  const proxies = services.filter(({ workload }) => workload.file.ports?.some(({ host }) => host === 80));
  if (proxies.length === 0) return [];
  const { items } = await allItems(api, routingsRoute, {});
  // A member of 0.6.0 gives no full names, and its ids are the names.
  const hasRoute = (name: string): boolean =>
    items.some(
      ({ service, fullName = `${application}/${service}`, routes }) => fullName === `${application}/${name}` && routes.length > 0,
    );
  return proxies.map(({ name }) => name).filter(hasRoute);
}
