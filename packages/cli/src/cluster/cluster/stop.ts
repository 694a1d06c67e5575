import { byRole } from "@aether/cloud/internal/contract/labels";
import type { Instance } from "@aether/cloud/internal/contract/provider";
import { resolveContext } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { requireJournal, withClusterLock } from "../../base/provider/local-cluster.ts";
import { ownLabels, provider, providerFor } from "../../base/provider/provider-call.ts";
import { haltLocalWorkloads, stopLocalAgents } from "../provision/local-agents.ts";
import { syncJournal } from "../journal/sync.ts";

/** `aether cluster stop`: each member ends gracefully and knows everything it knew when it is started again. */
export const run: Run = async (call, shell) => {
  const { cluster } = await resolveContext(call, shell);
  await syncJournal(shell, cluster.name);
  const { journal, folder } = await requireJournal(shell.home, cluster.name);
  const progress = follow(shell);
  const stopped = await withClusterLock(folder, "cluster stop", async () => {
    if (journal.hosts !== undefined) {
      const hosts = (await import("../../base/provider/hosts-access.ts")).openHosts(journal.hosts, folder, shell);
      const { stopDaemons } = await import("../hosts/daemons.ts");
      return stopDaemons(
        hosts,
        journal,
        (text) => progress.inform(text),
        (text) => shell.err(`warning: ${text}\n`),
      );
    }
    const agents = journal.provider === "local" ? await stopLocalAgents(journal.name, folder) : [];
    const cloud = await providerFor(journal, folder, shell);
    const instances = await provider(cloud.compute.list(ownLabels(journal)));
    const running = instances.filter((instance) => instance.state !== "stopped");
    refuseUnstoppable(cluster.name, running);
    if (running.length > 0) progress.inform(`stopping ${running.map((instance) => instance.name).join(", ")}`);
    // In a cloud the members go first, or their leader would move the work of the first agents that stop.
    const machines = byRole(running);
    const stop = (some: readonly Instance[]) =>
      Promise.all(some.map(({ id }) => provider(cloud.compute.power(id, "stop-graceful"))));
    try {
      await stop(machines.members);
    } finally {
      await stop(machines.agents);
    }
    // Workloads are halted last: during their long grace period the leader would otherwise take the stopped agents for lost.
    if (journal.provider === "local") await haltLocalWorkloads(journal.name, folder);
    return [...new Set([...running.map((instance) => instance.name), ...agents])];
  });
  progress.end();
  const words = stopped.length === 0 ? "was stopped already" : "is stopped: aether cluster start brings it back";
  printResult(call, shell, { name: cluster.name, stopped }, `${cluster.name} ${words}`);
  return exit.done;
};

/** Checked before any machine is stopped: stopping only some of them would cost the quorum and still leave the cluster running. */
function refuseUnstoppable(cluster: string, running: readonly Instance[]): void {
  const names = running.filter(({ canStop }) => canStop === false).map(({ name }) => name);
  if (names.length === 0) return;
  const message = `${names.join(", ")} run on spot machines, which the vendor can only delete, not stop`;
  throw new Failure(exit.rejected, message, `to delete the cluster with its data: aether cluster destroy ${cluster}`);
}
