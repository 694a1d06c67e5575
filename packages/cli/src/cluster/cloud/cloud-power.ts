/** `aether cluster start` and `stop` in a cloud. A machine that is gone is the leader's to replace. */
import { minutes } from "effect/Duration";
import { byRole } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider, Instance, Labels } from "@aether/cloud/internal/contract/provider";
import type { Managed, Started, Starting } from "../provision/machines.ts";
import { awaitNodes } from "../provision/provision.ts";
import { ownLabels, provider, providerFor } from "../../base/provider/provider-call.ts";
import { withContext } from "../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../base/context/contexts.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { recordPublicAddresses } from "./record-addresses.ts";
import { refreshAddresses } from "./refresh.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { viewWithMachines } from "../../base/members/lost-quorum.ts";
import { viewCluster } from "../../base/members/members.ts";

const runWithin = minutes(10);

/** A machine may have another address than before; journal and context have it then. */
export async function startInCloud(cluster: Starting): Promise<Started> {
  const { shell, folder, journal, inform } = cluster;
  const cloud = await providerFor(journal, folder, shell);
  const instances = await listStaying(cloud, ownLabels(journal));
  const start = async (instance: Instance): Promise<void> => {
    if (instance.state === "running") return;
    inform(`starting ${instance.name}`);
    if (instance.state === "stopped") await provider(cloud.compute.power(instance.id, "start"));
    await provider(cloud.compute.awaitState(instance.id, ["running"], runWithin));
  };
  // Members last: a leader would fence the agents that are still booting.
  const { agents, members } = byRole(instances);
  try {
    await sideBySide(agents, start);
  } finally {
    await sideBySide(members, start);
  }
  const now = await refreshAddresses(cluster, journal);
  const context = chooseContext(await readContexts(shell.home), journal.name, undefined);
  const there = (now.identity?.nodes ?? []).filter(({ name }) => instances.some((instance) => instance.name === name));
  await awaitNodes(cloud, there, { ...cluster, context });
  const { advice } = await withContext(context, async (connection) =>
    viewWithMachines(await viewCluster(connection, shell.home), connection, shell),
  );
  if (advice?.isLost === true) {
    const { summary, next } = advice;
    throw new Failure(exit.notReady, `${journal.name} cannot reach a quorum: ${summary}`, `${next.when}: ${next.command}`);
  }
  return {
    nodes: instances.filter(({ state }) => state !== "running").map(({ name }) => name),
    finish: async ({ api }) => {
      await recordPublicAddresses(api, cloud, journal);
      return [];
    },
  };
}

export async function stopInCloud({ shell, folder, journal, inform }: Managed): Promise<readonly string[]> {
  return stopMachines(await providerFor(journal, folder, shell), journal.name, ownLabels(journal), inform);
}

/** Exported for its test. */
export async function stopMachines(cloud: CloudProvider, cluster: string, labels: Labels, inform: Managed["inform"]) {
  const listRunning = async () => (await listStaying(cloud, labels)).filter(({ state }) => state !== "stopped");
  const running = await listRunning();
  refuseUnstoppable(cluster, running);
  if (running.length > 0) inform(`stopping ${running.map(({ name }) => name).join(", ")}`);
  const stopped: string[] = [];
  const stop = async ({ id, name, state }: Instance): Promise<void> => {
    stopped.push(name);
    if (state === "pending") await provider(cloud.compute.awaitState(id, ["running"], runWithin));
    await provider(cloud.compute.power(id, "stop-graceful"));
  };
  // The members go first, or their leader would move the work of the first agents that stop.
  try {
    await Promise.all(byRole(running).members.map(stop));
  } finally {
    // Until now the leader may have added and removed agents.
    await Promise.all(byRole(await listRunning()).agents.map(stop));
  }
  return stopped;
}

/** A machine that the leader has just deleted can be neither started nor stopped. */
const listStaying = async ({ compute }: CloudProvider, labels: Labels): Promise<readonly Instance[]> =>
  (await provider(compute.list(labels))).filter(({ state }) => state !== "deleting");

/** Checked before any machine is stopped: stopping only some of them would cost the quorum and still leave the cluster running. */
function refuseUnstoppable(cluster: string, running: readonly Instance[]): void {
  const names = running.filter(({ canStop }) => canStop === false).map(({ name }) => name);
  if (names.length === 0) return;
  const message = `${names.join(", ")} run on spot machines, which the vendor can only delete, not stop`;
  throw new Failure(exit.rejected, message, `to delete the cluster with its data: aether cluster destroy ${cluster}`);
}
