/** A recovered member that runs on this computer. */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { value as reveal } from "effect/Redacted";
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider, Instance } from "@aether/cloud/internal/contract/provider";
import { detachInstance } from "@aether/cloud/internal/local/detach";
import type { FinishedRecovery } from "@aether/node/internal/cluster/recovery/recover-folder";
import { writeDurably } from "@aether/system/internal/durable-file";
import { clientOf } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { secretReferenceIn, findSecret } from "../../base/pki/cluster-secret.ts";
import { issueMember, openAuthority, type Authority } from "../../base/pki/pki.ts";
import { localProvider, retiredVolumesIn } from "../../base/provider/local-cluster.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { startMembers } from "../local/machines.ts";
import { contextFor } from "../provision/identity.ts";
import { LocalAgents, stopLocalAgents } from "../provision/local-agents.ts";
import { awaitNodes } from "../provision/provision.ts";
import type { Did } from "../provision/steps.ts";
import type { DecidedRecovery, Recovering, Survivor } from "./finish.ts";

/** `place` moves the recovered disk into the member's folder, unless an earlier run has. */
export function localSurvivor(recovery: DecidedRecovery, place: () => Promise<FinishedRecovery>): Survivor {
  /** Where the folders of the other members are kept. */
  let kept: readonly string[] = [];
  return {
    stepNames: [
      "put the recovered disk in its place",
      "issue certificates",
      "set the other members aside",
      "start the member",
      "wait until it leads",
      "verify the cluster",
    ],
    log: "aetherd.log in its folder",
    recoverDisk: async () => {
      const result = await place();
      return { result, detail: `the old one is kept in ${result.retired}` };
    },
    openAuthority: () => openOrCreateAuthority(recovery),
    takeOver: async (r, authority) => {
      kept = await r.step(() => retireOldMembers(r, authority.clusterId));
      await r.step(() => startMember(r, authority));
    },
    settle: async (r, connection) => {
      await r.step(() => verifyCluster(r, connection));
    },
    conclude: async (r, connection, { report: { cluster, node, upTo }, retired }) => {
      await restartAgents(r, connection);
      const retiredVolumes = [retiredVolumesIn(r.folder.root)].find(existsSync) ?? null;
      const text =
        `cluster ${cluster.name} goes on as ${cluster.id}: ${node} is its one member, with everything up to entry ${upTo}\n` +
        `kept for as long as you want it: ${[retired, ...kept].join(", ")}\n` +
        (retiredVolumes === null ? "" : `the volumes of removed nodes are in ${retiredVolumes}\n`) +
        `next: aether cluster status · aether cluster scale --members 3`;
      return { fields: { kept, retiredVolumes }, text };
    },
  };
}

/** A disk from another computer may come without a secret or a CA. The new cluster then gets a random secret, as any local one does. */
async function openOrCreateAuthority({ shell, folder, decided: { next } }: DecidedRecovery): Promise<Authority> {
  const hasSecret = existsSync(folder.secret) || secretReferenceIn({ configuration: next.configuration ?? {} }) !== undefined;
  if (!hasSecret && !existsSync(join(folder.pki, "ca.pem")))
    await writeDurably(folder.secret, `${randomBytes(32).toString("base64url")}\n`, 0o600);
  return openAuthority(folder.pki, next.identity?.clusterId ?? "", next.name, reveal(await findSecret(next, folder, shell)));
}

/** Stops and unregisters the old cluster's members. Their folders are renamed, never deleted: they may hold entries that the survivor lacks. */
async function retireOldMembers({ folder, decided }: Recovering, clusterId: string): Promise<Did<readonly string[]>> {
  const { next, others, oldClusterId } = decided;
  const processes = localProvider(next.name, folder);
  const instances = await provider(processes.compute.list(clusterLabels(next.name)));
  const kept: string[] = [];
  for (const name of new Set([...others, ...instances.map((instance) => instance.name)])) {
    const instance = instances.find((one) => one.name === name);
    // The new cluster's member, which an earlier run has started.
    if (instance?.labels[labelKeys.clusterId] === clusterId) continue;
    if (instance !== undefined) await stopMember(processes, instance);
    const isSurvivor = name === decided.node;
    // The survivor is only unregistered: its folder holds the recovered data, and it starts again as the new cluster's member.
    const keepAs = isSurvivor ? null : `retired-${name}-${oldClusterId.slice(0, 8)}`;
    const released = await detachInstance({ registryDir: folder.registry, nodesDir: folder.nodes }, name, keepAs);
    if ("refused" in released) throw new Failure(exit.rejected, released.refused, "end it, then run this again");
    if (!isSurvivor && released.keptIn !== null) kept.push(released.keptIn);
  }
  return { result: kept, detail: kept.length === 0 ? "there are none here" : `kept: ${kept.join(", ")}` };
}

/** Kills a member that does not stop in time. That is safe: its disk is left as after a power cut. */
async function stopMember({ compute }: CloudProvider, instance: Instance): Promise<void> {
  if (!["running", "pending", "stopping"].includes(instance.state)) return;
  try {
    await provider(compute.power(instance.id, "stop-graceful"));
  } catch (error) {
    if (!(error instanceof Failure) || error.code !== exit.notReady) throw error;
    await provider(compute.power(instance.id, "stop-hard"));
  }
}

async function startMember(r: Recovering, authority: Authority): Promise<Did<null>> {
  const { node, next } = r.decided;
  const nodes = next.identity?.nodes ?? [];
  await issueMember(authority, node);
  await startMembers({ ...r, journal: next });
  await awaitNodes(localProvider(next.name, r.folder), nodes, { ...r, context: contextFor(next, authority) });
  return { result: null, detail: `${node} answers at ${nodes[0]?.address}` };
}

async function verifyCluster({ decided: { node, next }, withinMs }: Recovering, { api }: Connection): Promise<Did<null>> {
  const row = await clientOf(api).cluster.get({ timeoutMs: withinMs });
  const { nodes } = await clientOf(api).nodes.list({ timeoutMs: withinMs });
  const staying = nodes.filter(({ left }) => !left).map(({ name }) => name);
  if (row.clusterId !== next.identity?.clusterId || staying.length !== 1 || staying[0] !== node) {
    const message = `the cluster says that it is ${row.clusterId}, with ${staying.join(", ")}`;
    throw new Failure(exit.failed, message, "keep its folders: this is a defect of Aether");
  }
  return { result: null, detail: `one member, ${nodes.length - 1} gone, size ${row.size}` };
}

/** Restarts the local agents with the survivor's address, and ends those of the other members. A failure is only a warning. */
async function restartAgents({ shell, folder, decided: { next }, withinMs }: Recovering, connection: Connection): Promise<void> {
  const progress = follow(shell);
  try {
    await stopLocalAgents(next.name, folder);
    const agents = new LocalAgents({ connection, withinMs, inform: progress.inform }, next, folder);
    await agents.reconcile().finally(() => progress.end());
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    shell.err(`warning: ${error.message}; to start the agents: aether cluster start\n`);
  }
}
