/**
 * All that carries a cluster's name at the vendor. Several clusters may have had that name. Machines and disks have the id of their own
 * cluster in their labels. A firewall, network, identity or load balancer keeps the id of its creator when a rebuilt cluster adopts it.
 */
import type { VendorDisk } from "@aether/cloud/internal/contract/disks";
import type { CloudResource } from "@aether/cloud/internal/contract/infrastructure";
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider, Instance, Labels } from "@aether/cloud/internal/contract/provider";
import type { CreatedResources } from "@aether/core/internal/config/created-resources";
import { provider } from "../../base/provider/provider-call.ts";
import { printable } from "../../base/terminal/printable.ts";
import { findResources, type FoundResources } from "./delete-resources.ts";
import { diskText, listDisks } from "./disks.ts";
import { resourceText } from "./resource-text.ts";

export interface Belongings {
  readonly machines: readonly Instance[];
  readonly resources: readonly CloudResource[];
  readonly disks: readonly VendorDisk[];
}

export const clusterIdOf = ({ labels }: { readonly labels: Labels }): string => labels[labelKeys.clusterId] ?? "none";

export async function findBelongings(
  cloud: CloudProvider,
  name: string,
  { created, expectsDisks }: { readonly created?: CreatedResources | undefined; readonly expectsDisks?: boolean } = {},
): Promise<Belongings & FoundResources> {
  const selector = clusterLabels(name);
  const machines = await provider(cloud.compute.list(selector));
  return { machines, ...(await findResources(cloud, selector, created)), disks: await listDisks(cloud, selector, expectsDisks) };
}

/** The machines that may use the resources of this id: those of their creator, and those of a cluster that has created none of its own. */
export function listUsers(resourceId: string, { machines, resources }: Omit<Belongings, "disks">): readonly Instance[] {
  const creators = new Set(resources.map(clusterIdOf));
  return machines.filter((machine) => clusterIdOf(machine) === resourceId || !creators.has(clusterIdOf(machine)));
}

/** Empty if nothing is left. */
export function describeLeft(name: string, { machines, resources, disks }: Belongings): string {
  const names = [
    ...machines.map((machine) => printable(`machine ${machine.name}`)),
    ...resources.map(resourceText),
    ...disks.map(diskText),
  ];
  if (names.length === 0) return "";
  return `of another cluster called ${name}, these stay and may be billed: ${names.join(", ")}; see: aether cloud orphans`;
}
