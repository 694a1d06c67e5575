/** `aether cluster start` and `stop` in a cloud. A machine that is gone is the leader's to replace. */
import { minutes } from "effect/Duration";
import { byRole } from "@aether/cloud/internal/contract/labels";
import type { Instance } from "@aether/cloud/internal/contract/provider";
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
  const instances = await provider(cloud.compute.list(ownLabels(journal)));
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
  const { compute } = await providerFor(journal, folder, shell);
  const running = (await provider(compute.list(ownLabels(journal)))).filter(({ state }) => state !== "stopped");
  refuseUnstoppable(journal.name, running);
  const names = running.map(({ name }) => name);
  if (names.length > 0) inform(`stopping ${names.join(", ")}`);
  const stop = (some: readonly Instance[]) => Promise.all(some.map(({ id }) => provider(compute.power(id, "stop-graceful"))));
  // The members go first, or their leader would move the work of the first agents that stop.
  const { members, agents } = byRole(running);
  try {
    await stop(members);
  } finally {
    await stop(agents);
  }
  return names;
}

/** Checked before any machine is stopped: stopping only some of them would cost the quorum and still leave the cluster running. */
function refuseUnstoppable(cluster: string, running: readonly Instance[]): void {
  const names = running.filter(({ canStop }) => canStop === false).map(({ name }) => name);
  if (names.length === 0) return;
  const message = `${names.join(", ")} run on spot machines, which the vendor can only delete, not stop`;
  throw new Failure(exit.rejected, message, `to delete the cluster with its data: aether cluster destroy ${cluster}`);
}
