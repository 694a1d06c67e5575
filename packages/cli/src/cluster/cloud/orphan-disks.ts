/** The cloud disks that no cluster known here claims. They hold data, so one is deleted only when it is named. */
import type { VendorDisk } from "@aether/cloud/internal/contract/disks";
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { cloudProvider } from "../../base/provider/cloud-provider.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { Column } from "../../base/terminal/table.ts";
import { deleteDisk, diskIdOf, diskText, listDisks } from "./disks.ts";
import type { KnownClusters } from "./known-clusters.ts";
import { clusterIdOf } from "./namesakes.ts";
import { fetchDiskPrice, monthlyText } from "./prices.ts";

export interface OrphanDisk extends VendorDisk {
  readonly id: string;
  readonly cluster: string;
  readonly cost: string;
  /** Whether its cluster answers, and has no row for it. Otherwise that cluster is not known here. */
  readonly isDisowned: boolean;
}

export async function findOrphanDisks(
  settings: CloudSettings,
  known: KnownClusters,
  shell: Shell,
): Promise<readonly OrphanDisk[]> {
  const cloud = cloudProvider("orphans", settings, shell);
  const orphans = (await listDisks(cloud, { [labelKeys.managed]: "true" })).filter((disk) => {
    const cluster = known.clusters.get(clusterIdOf(disk));
    // A cluster that cannot be asked may have a row for it.
    return cluster === undefined || cluster.disks?.includes(diskIdOf(disk)) === false;
  });
  const price = await fetchDiskPrice(settings, orphans.length === 0 ? null : cloud);
  return orphans.map((disk) => ({
    ...disk,
    id: diskIdOf(disk),
    cluster: disk.labels[labelKeys.cluster] ?? "",
    cost: monthlyText(price, disk.sizeGiB),
    isDisowned: known.clusters.has(clusterIdOf(disk)),
  }));
}

export const diskColumns: readonly Column<OrphanDisk>[] = [
  { title: "CLUSTER", cell: ({ cluster }) => cluster },
  { title: "DISK", cell: ({ id }) => id },
  { title: "OF", cell: ({ labels }) => labels["aether-owner"] ?? "-" },
  { title: "ZONE", cell: ({ zone }) => zone },
  { title: "SIZE", cell: ({ sizeGiB }) => `${sizeGiB} GiB`, right: true },
  { title: "COST (ESTIMATE)", cell: ({ cost }) => cost },
];

export async function deleteOrphanDisk(disk: OrphanDisk, settings: CloudSettings, shell: Shell, yes: boolean): Promise<void> {
  const cloud = cloudProvider(disk.cluster, settings, shell);
  // Somebody else's cluster may be moving the disk between two of its machines.
  const selector = { ...clusterLabels(disk.cluster), [labelKeys.clusterId]: clusterIdOf(disk) };
  const [machine] = disk.isDisowned ? [] : await provider(cloud.compute.list(selector));
  if (machine !== undefined) {
    const message = `the cluster of the ${diskText(disk)} still has the machine ${printable(machine.name)}`;
    throw new Failure(exit.rejected, message, "if that cluster is yours and has ended, first: aether cloud orphans --delete");
  }
  await confirmByName(
    shell,
    `this deletes the ${diskText(disk)} of cluster ${printable(disk.cluster)}, with its data`,
    disk.id,
    yes,
  );
  await deleteDisk(cloud, disk, shell);
}
