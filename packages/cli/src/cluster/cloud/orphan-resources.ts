/** The networks, firewalls, identities and load balancers that Aether has created for a cluster which is not known here. */
import type { CloudResource } from "@aether/cloud/internal/contract/infrastructure";
import { labelKeys } from "@aether/cloud/internal/contract/labels";
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { cloudProvider, cloudSeams, consistencyMs } from "../../base/provider/cloud-provider.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { Column } from "../../base/terminal/table.ts";
import { deleteResources, findResources, unlistedWarning } from "./delete-resources.ts";
import type { KnownClusters } from "./known-clusters.ts";
import { kindText, resourceText } from "./resource-text.ts";
import { findBelongings, listUsers } from "./namesakes.ts";

export interface OrphanResource extends CloudResource {
  readonly provider: string;
  readonly cluster: string;
  readonly clusterId: string;
}

export async function findOrphanResources(
  settings: CloudSettings,
  known: KnownClusters,
  shell: Shell,
): Promise<readonly OrphanResource[]> {
  const found = await findResources(cloudProvider("orphans", settings, shell), { [labelKeys.managed]: "true" });
  shell.err(unlistedWarning(found));
  return found.resources.flatMap((resource) => {
    const cluster = resource.labels[labelKeys.cluster];
    const clusterId = resource.labels[labelKeys.clusterId];
    if (cluster === undefined || clusterId === undefined || known.clusters.has(clusterId)) return [];
    if (known.resourceCreators?.has(clusterId) === true) return [];
    return [{ ...resource, provider: settings.provider, cluster, clusterId }];
  });
}

export const resourceColumns: readonly Column<OrphanResource>[] = [
  { title: "CLUSTER", cell: ({ cluster }) => cluster },
  { title: "RESOURCE", cell: ({ kind }) => kindText(kind) },
  { title: "NAME", cell: ({ name }) => name },
  { title: "ADDRESS", cell: ({ address }) => address ?? "-" },
  { title: "BILLED", cell: ({ kind }) => (kind === "load-balancer" ? "yes" : "no") },
];

/** Deletes cluster by cluster, and returns what it has deleted. */
export async function deleteOrphanResources(
  orphans: readonly OrphanResource[],
  settings: CloudSettings,
  shell: Shell,
  yes: boolean,
): Promise<readonly OrphanResource[]> {
  const deleted: OrphanResource[] = [];
  for (const [clusterId, group] of Map.groupBy(orphans, (orphan) => orphan.clusterId)) {
    const cluster = group[0]?.cluster ?? "";
    const cloud = cloudProvider(cluster, settings, shell);
    const what = `the ${group.map(resourceText).join(", the ")} of cluster ${printable(cluster)}`;
    await confirmByName(shell, `this deletes ${what}`, cluster, yes);
    // One list can lag or miss a machine, and a cluster that still has a machine needs its firewall. So a second list decides.
    await cloudSeams(shell).clock.sleep(consistencyMs, new AbortController().signal);
    if (listUsers(clusterId, await findBelongings(cloud, cluster)).length > 0) {
      shell.err(`warning: not deleting ${what}, which still has machines; run this again\n`);
      continue;
    }
    await deleteResources(cloud, group, (text) => shell.err(`${text}\n`));
    deleted.push(...group);
  }
  return deleted;
}
