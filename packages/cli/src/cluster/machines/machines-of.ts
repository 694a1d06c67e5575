import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import { isCloud, type Provider } from "@aether/core/internal/kernel/grammar";
import { clientOf } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { clusterFolder, type ClusterFolder } from "../../base/home/home.ts";
import { readJournal, type Journal } from "../../base/home/journal.ts";
import { requireJournal } from "../../base/provider/local-cluster.ts";
import type { Housed } from "../../base/provider/provider-call.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { syncJournal } from "../journal/sync.ts";
import type { Machines } from "../provision/machines.ts";

/** For a journal or a cluster file. Only that provider's code is loaded. */
export async function machinesOf({ hosts, cloud }: Omit<Housed, "name">): Promise<Machines> {
  if (hosts !== undefined) return (await import("../hosts/machines.ts")).hostMachines(hosts);
  if (cloud !== undefined && cloud !== null) return (await import("../cloud/machines.ts")).cloudMachines(cloud);
  return (await import("../local/machines.ts")).localMachines;
}

/** For a cluster that answers. One in a cloud needs no journal on this computer, because its leader makes the machines. */
export async function findMachines(
  shell: Shell,
  { api, context }: Connection,
): Promise<{ readonly machines: Machines; readonly journal: Journal | null; readonly folder: ClusterFolder }> {
  const { name } = context.cluster;
  await syncJournal(shell, name);
  const folder = clusterFolder(shell.home, name);
  if ((await readJournal(folder.journal)) === null) {
    const { provider, configuration } = await clientOf(api).cluster.get();
    const cloud = isCloud(provider as Provider) ? parseCloudSettings(configuration) : null;
    if (cloud !== null) return { machines: await machinesOf({ cloud }), journal: null, folder };
  }
  const record = await requireJournal(shell.home, name);
  return { ...record, machines: await machinesOf(record.journal) };
}
