/** What the conversion of a Compose project asks of the cluster's network and ports. */
import { networkFeatureLevel } from "@aether/core/internal/config/network-settings";
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { clientOf, type Api } from "../../base/context/api.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { readFeatureLevel } from "../../base/context/require-feature-level.ts";
import type { ClusterNetwork } from "./convert/conversion.ts";

const routingsRoute = listRoute("routings", "list", "routings", ({ service }) => service);

/** It gives the fewest notes. So a conversion for it, before the cluster is asked, says nothing that turns out to be wrong. */
export const usualNetwork: ClusterNetwork = { hasLevel7: true, isEnforcing: true, routed: [] };

export async function readClusterNetwork(api: Api, blueprint: Blueprint): Promise<ClusterNetwork> {
  const hasLevel7 = (await readFeatureLevel(api)) >= networkFeatureLevel;
  const isEnforcing = hasLevel7 && (await clientOf(api).cluster.level()).isNetworkEnforced === true;
  return { hasLevel7, isEnforcing, routed: await listRouted(api, blueprint) };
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
