/**
 * Converts a project for one cluster, whose volumes keep their data. A draft comes first, because only a
 * blueprint tells which application and which images to ask for.
 */
import { levelSupports, type Feature } from "@aether/core/internal/kernel/features";
import { grantCommand } from "@aether/core/internal/workloads/spec/privileges";
import type { ClusterState } from "./cluster-state.ts";
import type { ClusterNetwork, ServiceImages } from "./convert/conversion.ts";
import { fitLimitsToTenant } from "./fit-limits.ts";
import { toBlueprint, type ComposeInput, type Imported } from "./to-blueprint.ts";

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
}

export function convertForCluster(target: Target, described: ServiceImages): Imported {
  const { input, cluster } = target;
  const { volumes, isTenant, isEnforcing } = cluster;
  const supports = (feature: Feature): boolean => levelSupports(cluster.featureLevel, feature);
  const routes = cluster.routes.size > 0 ? cluster.routes : undefined;
  const network = { supports, isEnforcing, routes, hostNetworkRemedy: findHostNetworkRemedy(target) };
  const running = new Map(Array.from(cluster.specs, ([name, { template }]) => [name, template]));
  const destination = { volumes, running, isTenant };
  // A service keeps its volumes, also if its new image does not declare them.
  const images = new Map(
    Array.from(described, ([name, image]) => [name, { ...image, mounted: running.get(name)?.volumes ?? [] }]),
  );
  const imported = toBlueprint(input, destination, network, images);
  return isTenant ? { ...imported, blueprint: fitLimitsToTenant(imported.blueprint) } : imported;
}

const grantRemedy = (application: string): string =>
  `for its node's network, deploy again after: ${grantCommand(application, ["host-network"])}`;

function findHostNetworkRemedy({ draft, cluster }: Target): string | undefined {
  const { name } = draft.blueprint;
  if (cluster.isTenant) return "no tenant gets a node's network, so name each port that it needs in ports";
  return cluster.hasHostNetworkGrant ? undefined : grantRemedy(name);
}
