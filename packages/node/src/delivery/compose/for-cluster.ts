/**
 * Converts a project for one cluster, so that what runs there and has not changed stays as it is. A draft comes first, because only a
 * blueprint tells which application and which images to ask for.
 */
import { levelSupports, type Feature } from "@aether/core/internal/kernel/features";
import { grantCommand } from "@aether/core/internal/workloads/spec/privileges";
import type { ClusterState } from "./cluster-state.ts";
import type { ClusterNetwork, ServiceImages } from "./convert/conversion.ts";
import { fitLimits } from "./fit-limits.ts";
import { toBlueprint, type ComposeInput, type Imported } from "./to-blueprint.ts";
import { listEarlierServices } from "./earlier-services.ts";

/** That of a new cluster. */
export const usualNetwork: ClusterNetwork = { supports: () => true, isEnforcing: true };

/** Until the cluster is asked, the application is taken to have no grant. */
export const convertDraft = (input: ComposeInput): Imported =>
  toBlueprint(input, undefined, { ...usualNetwork, hostNetworkRemedy: grantRemedy(input.choices.name ?? "APPLICATION") });

export interface Target {
  readonly input: ComposeInput;
  /** It names the images. */
  readonly draft: Imported;
  readonly cluster: ClusterState;
  /** Every service gets a new release, so none needs to stay as an earlier converter made it. */
  readonly restartsAll?: boolean;
}

export function convertForCluster(target: Target, described: ServiceImages): Imported & ReturnType<typeof fitLimits> {
  const { input, cluster } = target;
  const { volumes, isTenant, isEnforcing } = cluster;
  const supports = (feature: Feature): boolean => levelSupports(cluster.featureLevel, feature);
  const routes = cluster.routes.size > 0 ? cluster.routes : undefined;
  const earlierServices = target.restartsAll === true ? [] : listEarlierServices(cluster);
  const network = { supports, isEnforcing, routes, earlierServices, hostNetworkRemedy: findHostNetworkRemedy(target) };
  const running = new Map(Array.from(cluster.specs, ([name, { template }]) => [name, template]));
  const destination = { volumes, running, lacksMountOptions: !supports("mountOptions"), isTenant };
  // A service keeps its volumes, also if its new image does not declare them.
  const images = new Map(
    Array.from(described, ([name, image]) => [name, { ...image, mounted: running.get(name)?.volumes ?? [] }]),
  );
  const imported = toBlueprint(input, destination, network, images);
  return { ...imported, ...fitLimits(imported.blueprint, cluster, running) };
}

const grantRemedy = (application: string): string =>
  `for its node's network, deploy again after: ${grantCommand(application, ["host-network"])}`;

function findHostNetworkRemedy({ draft, cluster }: Target): string | undefined {
  const { name } = draft.blueprint;
  if (cluster.isTenant) return "no tenant gets a node's network, so name each port that it needs in ports";
  if (!levelSupports(cluster.featureLevel, "hostAccess")) return `upgrade the cluster; ${grantRemedy(name)}`;
  return cluster.hasHostNetworkGrant ? undefined : grantRemedy(name);
}
