/** `aether cluster start` in a cloud: machines that are off are switched on. One that is gone is the leader's to replace. */
import { minutes } from "effect/Duration";
import { byRole } from "@aether/cloud/internal/contract/labels";
import type { Instance } from "@aether/cloud/internal/contract/provider";
import { dialOf, type Journal } from "../../base/home/journal.ts";
import { awaitDaemons } from "../provision/provision.ts";
import { ownLabels, provider, providerFor } from "../../base/provider/provider-call.ts";
import { connectContext } from "../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../base/context/contexts.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { refreshAddresses, type Managed } from "./refresh.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { viewWithMachines } from "../../base/members/lost-quorum.ts";
import { viewCluster } from "../../base/members/members.ts";

const runWithin = minutes(10);

/**
 * Resolves with the names of those it started, when every daemon answers. A machine may have another address than before; journal and
 * context have it then.
 */
export async function startInCloud(
  m: Managed & { readonly journal: Journal; readonly withinMs: number; readonly inform: (text: string) => void },
): Promise<readonly string[]> {
  const { journal, inform } = m;
  if (journal.identity === null || !journal.formed) {
    throw new Failure(exit.rejected, `${journal.name} has not been formed yet`, "finish it: aether cluster bootstrap FILE");
  }
  const cloud = await providerFor(journal, m.folder, m.shell);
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
  const now = await refreshAddresses(m, journal);
  const connection = await connectContext(chooseContext(await readContexts(m.shell.home), journal.name, undefined));
  try {
    const nodes = (now.identity?.nodes ?? []).map((node) => ({ ...node, address: dialOf(node) }));
    const there = nodes.filter(({ name }) => instances.some((instance) => instance.name === name));
    await awaitDaemons(cloud, connection, there, journal.name, m.withinMs, inform);
    const { advice } = await viewWithMachines(await viewCluster(connection, m.shell.home), connection, m.shell);
    if (advice?.isLost === true) {
      const { summary, next } = advice;
      throw new Failure(exit.notReady, `${journal.name} cannot reach a quorum: ${summary}`, `${next.when}: ${next.command}`);
    }
    return instances.filter(({ state }) => state !== "running").map(({ name }) => name);
  } finally {
    connection.close();
  }
}
