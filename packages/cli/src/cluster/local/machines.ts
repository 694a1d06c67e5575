/** A local cluster: its members and agents are processes on this computer. */
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import { instanceSpec, localProvider, requireJournal, withClusterLock } from "../../base/provider/local-cluster.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { chooseNodes, type Identity } from "../provision/identity.ts";
import { haltLocalWorkloads, LocalAgents, startLocalAgents, stopLocalAgents } from "../provision/local-agents.ts";
import type { Machines, Managed, Started, Starting } from "../provision/machines.ts";
import { awaitNodes, formatMade } from "../provision/provision.ts";
import type { Bootstrap, Did } from "../provision/steps.ts";
import { planDestruction } from "./destroy.ts";
import { prepareAgents, prepareMembers, retireNode } from "./scale.ts";

export const localMachines: Machines = {
  provisioner: { chooseNodes, provision, start: startFirstMembers },
  start,
  stop,
  prepareMembers,
  prepareAgents,
  retire: async (cluster, node) => {
    await retireNode(cluster, node, "stop");
  },
  prepareReplacement: async (_call, _shell, { context }) => {
    const message = `this command is for own hosts and clouds, and ${context.cluster.name} has provider local`;
    throw new Failure(exit.rejected, message, "aether cluster start brings back a lost node");
  },
  planDestruction,
};

async function provision(b: Bootstrap, { clusterId, nodes }: Identity): Promise<Did<null>> {
  const wasMade: boolean[] = [];
  for (const node of nodes) {
    b.steps.inform(`${node.name} at ${node.address}`);
    const { created } = await provider(b.provider.compute.ensure(instanceSpec(b.steps.journal, clusterId, node, b.folder)));
    wasMade.push(created);
  }
  return { result: null, detail: formatMade(wasMade) };
}

async function startFirstMembers(
  { steps, folder, provider: processes, waitMs }: Bootstrap,
  identity: Identity,
): Promise<Did<Identity>> {
  const inform = (text: string): void => steps.inform(text);
  const started = await startMembers({ journal: steps.journal, folder, inform });
  await awaitNodes(processes, identity.nodes, { context: identity.context, withinMs: waitMs, inform });
  const again = started.length === 0 ? "" : `, ${started.length} started again`;
  return { result: identity, detail: `answers from ${counted(identity.nodes.length, "daemon")}${again}` };
}

async function start(cluster: Starting): Promise<Started> {
  const { shell, journal, folder, withinMs, inform } = cluster;
  const nodes = await startMembers(cluster);
  const agents = await startLocalAgents(journal, folder);
  await awaitNodes(localProvider(journal.name, folder), journal.identity?.nodes ?? [], cluster);
  const finish: Started["finish"] = (connection) =>
    withClusterLock(folder, "cluster start", async () => {
      const now = await requireJournal(shell.home, journal.name);
      return new LocalAgents({ connection, withinMs, inform }, now.journal, folder).reconcile(agents);
    });
  return { nodes, finish };
}

/** Resolves with those that had to be started. An instance that is missing altogether is made again; it joins with an empty disk. */
export async function startMembers({ journal, folder, inform }: Omit<Managed, "shell">): Promise<readonly string[]> {
  const { name, identity } = journal;
  if (identity === null) return [];
  const { compute } = localProvider(name, folder);
  const instances = await provider(compute.list(clusterLabels(name)));
  const started: string[] = [];
  for (const node of identity.nodes) {
    const instance = instances.find((candidate) => candidate.name === node.name);
    if (instance?.state === "running") continue;
    inform(`starting ${node.name}`);
    // Missing, or never finished being made or deleted: ensure does what is left to do.
    if (instance === undefined || instance.state === "pending" || instance.state === "deleting")
      await provider(compute.ensure(instanceSpec(journal, identity.clusterId, node, folder)));
    else await provider(compute.power(instance.id, "start"));
    started.push(node.name);
  }
  return started;
}

async function stop({ journal: { name }, folder, inform }: Managed): Promise<readonly string[]> {
  const agents = await stopLocalAgents(name, folder);
  const { compute } = localProvider(name, folder);
  const running = (await provider(compute.list(clusterLabels(name)))).filter(({ state }) => state !== "stopped");
  const members = running.map((instance) => instance.name);
  if (members.length > 0) inform(`stopping ${members.join(", ")}`);
  await Promise.all(running.map(({ id }) => provider(compute.power(id, "stop-graceful"))));
  // Workloads are halted last: during their long grace period the leader would otherwise take the stopped agents for lost.
  await haltLocalWorkloads(name, folder);
  return [...new Set([...members, ...agents])];
}
