/** The next step for somebody who wants to make a cluster from a backup, while this computer knows a cluster of that name. */
import { connectContext } from "../../base/context/connection.ts";
import { contextOfCluster, readContexts } from "../../base/context/contexts.ts";
import { adviceText, viewWithMachines } from "../../base/members/lost-quorum.ts";
import { viewCluster } from "../../base/members/members.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";

export async function adviseOnExistingCluster(shell: Shell, name: string): Promise<string> {
  const isInCloud = (await readJournal(clusterFolder(shell.home, name).journal))?.cloud !== undefined;
  const destroy = isInCloud
    ? `its machines: aether cluster destroy ${name} --machines-only`
    : `what is left of it, with its volumes: aether cluster destroy ${name}`;
  const rebuild = `to give up ${destroy}; then run this again`;
  const context = contextOfCluster(await readContexts(shell.home), (cluster) => cluster.name === name);
  if (context === undefined) return rebuild;
  const connection = await connectContext(context);
  try {
    const { view, advice } = await viewWithMachines(await viewCluster(connection, shell.home), connection, shell);
    if (view.quorum.holds)
      return "restore into the cluster as it runs: aether backup restore COMMIT; what it had stays in its history";
    if (advice?.deleted.length === view.members.length) return adviceText(advice);
    const keep = advice === null ? "if its disks are left: aether cluster start" : adviceText(advice);
    return `it has no quorum; ${keep}\n      ${rebuild}`;
  } finally {
    connection.close();
  }
}
