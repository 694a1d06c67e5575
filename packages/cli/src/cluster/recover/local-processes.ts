/** Detects members that run on this computer, by their recorded processes and by whether their data folders are open. */
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { isFolderOpen } from "@aether/store/internal/log/open";
import { localProvider } from "../../base/provider/local-cluster.ts";
import { provider } from "../../base/provider/provider-call.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import { dataFolder } from "./found-disk.ts";
import type { ProcessOf } from "./old-members.ts";

/** A daemon that was started by hand, by another user or in a container is in no record, and its data folder is open all the same. */
export function localProcesses(cluster: string, folder: ClusterFolder): ProcessOf {
  const listed = provider(localProvider(cluster, folder).compute.list(clusterLabels(cluster)));
  const probe = async (name: string): Promise<string | null> => {
    const pid = (await listed).find((instance) => instance.name === name)?.facts["pid"];
    if (pid !== undefined) return `runs as process ${pid}, and does not listen`;
    const data = dataFolder(folder, name);
    try {
      return (await isFolderOpen(data)) ? `runs: a process has ${data} open` : null;
    } catch (error) {
      return `may run: ${data} cannot be looked at (${errorText(error)})`;
    }
  };
  // Each folder is probed once: two concurrent probes would mistake each other for the daemon.
  const probes = new Map<string, Promise<string | null>>();
  return (name) => {
    return probes.getOrInsertComputed(name, () => probe(name));
  };
}
