/** The part of a cluster that lives on this computer: its journal, its folder and the provider of its instances. */
import { existsSync } from "node:fs";
import { mkdir, readdir, rename } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { make as redact } from "effect/Redacted";
import { agentFoldersOf } from "@aether/cloud/internal/local/layout";
import { nodeLabels } from "@aether/cloud/internal/contract/labels";
import { makeLocalProvider } from "@aether/cloud/internal/local";
import type { CloudProvider, InstanceSpec } from "@aether/cloud/internal/contract/provider";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { endWorkIn } from "@aether/node/internal/cluster/configuration/agent-folder";
import { readJournal, type Journal, type JournalNode } from "../home/journal.ts";
import { caFile, pairOf } from "../pki/pki.ts";
import { clusterFolder, type ClusterFolder } from "../home/home.ts";
import { refuseHalfRecovered } from "../home/recover-journal.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { isLock, takeLock } from "@aether/system/internal/lock";
import { isMountPointOfAnyProcess } from "@aether/system/internal/process-table";
import { findAgent, findDaemon } from "../bundle/find-daemon.ts";

const graceMs = 15_000;
/** A killed command may take a moment to be gone. */
const lockWaitMs = 2_000;

/** The provider of the cluster's members, which are processes on this computer. */
export const localProvider = (name: string, folder: ClusterFolder): CloudProvider =>
  makeLocalProvider({
    cluster: name,
    registryDir: folder.registry,
    nodesDir: folder.nodes,
    daemon: findDaemon(),
    graceMs,
  });

/** The provider of its agents. Those that it starts dial `agentsJoin`. */
export const localAgentProvider = (name: string, { root }: ClusterFolder, agentsJoin: readonly string[] = []): CloudProvider =>
  makeLocalProvider({
    cluster: name,
    ...agentFoldersOf(root),
    daemon: findAgent(),
    graceMs,
    agentsJoin,
    beforeDelete: async (dataDir) => {
      await endWorkIn(dataDir, "kill");
      await retireVolumes(dataDir, retiredVolumesIn(root));
    },
  });

export const retiredVolumesIn = (root: string): string => join(root, "retired-volumes");

/** Moves an agent's volumes out of its folder before that is deleted. They are kept until the cluster is destroyed. */
async function retireVolumes(dataDir: string, retired: string): Promise<void> {
  const volumes = join(dataDir, "volumes");
  if (!existsSync(volumes) || (await readdir(volumes)).length === 0) return;
  await mkdir(retired, { recursive: true, mode: 0o700 });
  const target = join(retired, `${basename(dirname(dataDir))}-${Date.now()}`);
  if (!isMountPointOfAnyProcess(volumes)) return rename(volumes, target);
  // A process of another node sees a volume that has moved at its former path, so the folder itself must stay.
  await mkdir(target, { mode: 0o700 });
  for (const name of await readdir(volumes)) await rename(join(volumes, name), join(target, name));
}

export const attachHint =
  "to manage a cluster's machines from here: aether cluster attach --login USER@ADDRESS\n" +
  "      or in a cloud, as an admin with the vendor's credentials: aether cluster attach --vendor\n" +
  "      a local cluster's instances can only be managed where it was bootstrapped (AETHER_HOME)";

/** The journal of a cluster that was bootstrapped from here, or attached. */
export async function requireJournal(home: string, name: string): Promise<{ journal: Journal; folder: ClusterFolder }> {
  const defaultFolder = clusterFolder(home, name);
  const journal = await readJournal(defaultFolder.journal);
  await refuseHalfRecovered(defaultFolder, name);
  if (journal === null) {
    throw new Failure(exit.notFound, `there is no bootstrap journal of cluster ${name} in ${defaultFolder.root}`, attachHint);
  }
  return { journal, folder: clusterFolder(home, name, journal.settings.dataDir) };
}

/** What the provider is asked for; the same for the same journal, always. */
export function instanceSpec(journal: Journal, clusterId: string, node: JournalNode, folder: ClusterFolder): InstanceSpec {
  return {
    key: { cluster: journal.name, node: node.name, attempt: node.member },
    name: node.name,
    address: node.address,
    labels: nodeLabels({ id: clusterId, name: journal.name }, node.name),
    userData: redact(`${JSON.stringify(nodeFile(journal, clusterId, node, folder), null, 2)}\n`),
  };
}

/** The daemon's configuration, as docs/internals/contracts.md describes it. Certificates are named by path: no secret is in it. */
function nodeFile(journal: Journal, clusterId: string, node: JournalNode, folder: ClusterFolder) {
  const listen = parseAddress(node.address);
  if (listen === null) throw new Error(`${node.name} has no address to listen on: ${node.address}`);
  const pair = pairOf(folder.pki, node.name);
  const { raft, history, backup } = node.madeWith ?? journal.settings;
  return {
    cluster: { id: clusterId, name: journal.name },
    node: { name: node.name, member: node.member },
    listen,
    advertise: node.address,
    dataDir: join(folder.nodes, node.name, "data"),
    seeds: node.seeds,
    tls: { ca: `file:${caFile(folder.pki)}`, certificate: `file:${pair.certificate}`, key: `file:${pair.key}` },
    raft,
    history,
    backup: backup && { ...backup, remoteToken: backup.remoteToken ? `file:${folder.backupToken}` : null },
    drill: journal.fromBackup?.drill,
  };
}

/** One command at a time changes a cluster's instances. */
export async function withClusterLock<A>(folder: ClusterFolder, purpose: string, run: () => Promise<A>): Promise<A> {
  if (process.platform !== "linux") {
    const message = `local clusters need Linux: instances are known by /proc, which ${process.platform} does not have`;
    throw new Failure(exit.failed, message, "run this on a Linux machine, in a VM or in a container");
  }
  const taken = await takeLock(folder.lock, purpose, lockWaitMs);
  if (!isLock(taken)) {
    const message = `another aether command works on this cluster: process ${taken.pid} (${taken.purpose})`;
    throw new Failure(exit.rejected, message, "wait for it to end, then run this again");
  }
  try {
    return await run();
  } finally {
    await taken.release();
  }
}
