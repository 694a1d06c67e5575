/** `aether cluster destroy` of a local cluster: ends its processes and removes their folders. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import { readIfThere } from "@aether/system/internal/durable-file";
import { refuseMounts } from "@aether/system/internal/mounts";
import { forgetCluster } from "../../base/context/contexts.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import { localAgentProvider, localProvider } from "../../base/provider/local-cluster.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Destruction, DoomedCluster } from "../provision/destruction.ts";

export async function planDestruction({ shell, name, folder, journal, file }: DoomedCluster): Promise<Destruction> {
  if ((await readIfThere(folder.journal)) === null) {
    await forgetCluster(shell.home, name);
    const hint =
      "aether context list shows what there is; for one on machines give its file, which aether cluster export prints: --config FILE";
    throw new Failure(exit.notFound, `there is no cluster ${name} in ${shell.home}`, hint);
  }
  const members = await provider(localProvider(name, folder).compute.list(clusterLabels(name)));
  // A damaged journal of a cluster in a cloud must not be taken for a local one's: its machines would go on costing money.
  if (journal === null && file === null && members.length === 0) {
    const hint = "if it is in a cloud, give its file: --config FILE; else remove its folder by hand";
    throw new Failure(exit.rejected, `the journal of ${name} cannot be read, and this computer has no instance of it`, hint);
  }
  const agents = await provider(localAgentProvider(name, folder).compute.list(clusterLabels(name)));
  const nodes = [...new Set([...members, ...agents].map((instance) => instance.name))];
  const instances = counted(nodes.length, "instance");
  return {
    nodes,
    erasedPath: `${folder.root}/`,
    erasesShared: true,
    dryRun: async () => ({ fields: { instances: nodes }, text: `would end ${nodes.join(", ") || "no instance"} of ${name}` }),
    check: () =>
      refuseMounts(folder.root).catch((error: Error) => {
        throw new Failure(exit.rejected, error.message, "nothing was removed");
      }),
    question: `ends ${instances} of cluster ${name} and removes the data and the cluster's keys`,
    carryOut: (report) => deleteInstances(name, folder, report),
    outcome: { fields: {}, text: `${instances}, their data and the cluster's keys are gone` },
    findKeptBackups: () => findBackups(journal?.settings.backup?.path ?? null, nodes),
  };
}

/** The nodes' repositories in the backup folder. */
async function findBackups(path: string | null, nodes: readonly string[]): Promise<readonly string[]> {
  if (path === null) return [];
  const folders = await readdir(path).catch(() => []);
  const ours = folders.filter((name) => nodes.some((node) => name === `${node}.git` || name.startsWith(`${node}.git.aside-`)));
  return ours.toSorted().map((name) => join(path, name));
}

/** Deletes a local cluster's agents, and then its members. */
export async function deleteInstances(name: string, folder: ClusterFolder, report: (line: string) => void): Promise<void> {
  await deleteAll(name, localAgentProvider(name, folder), (line) => report(`agents: ${line}`));
  await deleteAll(name, localProvider(name, folder), report);
}

/** Until two looks in a row find nothing. */
async function deleteAll(name: string, cloud: CloudProvider, report: (line: string) => void): Promise<void> {
  for (let empty = 0; empty < 2;) {
    const instances = await provider(cloud.compute.list(clusterLabels(name)));
    empty = instances.length === 0 ? empty + 1 : 0;
    if (instances.length > 0) report(`ending ${instances.map((instance) => instance.name).join(", ")}`);
    await Promise.all(instances.map((instance) => provider(cloud.compute.delete(instance.id))));
  }
}
