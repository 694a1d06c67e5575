/** For `aether cluster recover`: finds the data folder to recover from, its cluster, and what this computer knows of that cluster. */
import { mkdtempDisposable, readdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { parseMemberSettings } from "@aether/core/internal/config/member-settings";
import { inspectFolder, isEnvironment } from "@aether/store/internal/log/folder";
import {
  type FolderReport,
  type PreparedRecovery,
  prepareRecovery,
  type RecoverFolderRequest,
} from "@aether/node/internal/cluster/recovery/recover-folder";
import { makeFolder } from "@aether/system/internal/durable-file";
import { chooseAddresses } from "../provision/identity.ts";
import { readJournal, type Journal } from "../../base/home/journal.ts";
import { resolveContext } from "../../base/context/connection.ts";
import { contextOfCluster, readContexts, type Context } from "../../base/context/contexts.ts";
import { clusterFolder, clustersFolder, type ClusterFolder } from "../../base/home/home.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { attachHint } from "../../base/provider/local-cluster.ts";

export interface FoundDisk {
  readonly cluster: string;
  readonly folder: ClusterFolder;
  /** The old cluster's journal; null on a computer that has none. */
  readonly journal: Journal | null;
  /** The old cluster's context, to ask its members with; null when there is none. */
  readonly context: Context | null;
  /** The data folder that is recovered from. */
  readonly source: string;
  /** The data folder of the recovered member. Without --data-dir it is `source`. */
  readonly target: string;
  /** Where the member will listen; null: where it did. */
  readonly address: string | null;
  readonly settings: Journal["settings"];
  readonly configuration: unknown;
}

export const dataFolder = (folder: ClusterFolder, node: string): string => join(folder.nodes, node, "data");

/** The data folder of the node of the context's cluster, or the one that --data-dir names. */
export async function findDisk(call: Invocation, shell: Shell, node: string): Promise<FoundDisk> {
  const given = call.text("data-dir");
  if (given !== undefined) return findGivenDisk(resolve(given), shell, node);
  const context = await resolveContext(call, shell);
  const name = context.cluster.name;
  const journal = await readJournal(clusterFolder(shell.home, name).journal);
  const hint = "a disk that was brought from elsewhere is named by its path: --data-dir PATH";
  if (journal === null)
    throw new Failure(
      exit.notFound,
      `${name} was not bootstrapped from here: this computer has no data folder of its nodes`,
      `${hint}\n      ${attachHint}`,
    );
  const folder = clusterFolder(shell.home, name, journal.settings.dataDir);
  return { ...diskFromJournal(folder, journal, node, hint), context, source: dataFolder(folder, node) };
}

/** Other members of the old cluster whose data folders are on this computer and still theirs. */
export async function disksBeside({ folder }: FoundDisk, { cluster, others }: FolderReport): Promise<FolderReport["others"]> {
  const states = await Promise.all(others.map(({ name }) => inspectFolder(dataFolder(folder, name)).catch(() => null)));
  return others.filter(({ member }, at) => {
    const found = states[at];
    return found?.state === "formatted" && found.identity.clusterId === cluster.old && found.identity.nodeId === member;
  });
}

/** What the journal says of the node's disk. Refuses a cluster that is not local or is being destroyed, and a node that it lacks. */
function diskFromJournal(
  folder: ClusterFolder,
  journal: Journal,
  node: string,
  hint: string,
): Omit<FoundDisk, "context" | "source"> {
  if (journal.provider !== "local") {
    const where = journal.provider === "hosts" ? "on other machines" : `at ${journal.provider}`;
    const way = `leave it out, to recover on the machine of ${node}`;
    const copy = `\n      or recover the copy here: AETHER_HOME=~/rescue aether cluster recover --from-member ${node} --data-dir PATH`;
    throw new Failure(
      exit.rejected,
      `the disks of ${journal.name} are ${where}, and --data-dir recovers on this computer`,
      way + copy,
    );
  }
  if (journal.state === "destroying")
    throw new Failure(exit.rejected, `${journal.name} is being destroyed`, "its disks are named by their paths: --data-dir PATH");
  const nodes = journal.identity?.nodes ?? [];
  const found = nodes.find(({ name }) => name === node);
  if (found === undefined) {
    const names = nodes.map(({ name }) => name).join(", ");
    throw new Failure(exit.notFound, `${journal.name} has no node ${node} here (${names === "" ? "none" : names})`, hint);
  }
  const { name: cluster, settings, configuration } = journal;
  return { cluster, folder, journal, target: dataFolder(folder, node), address: found.address, settings, configuration };
}

/** For a folder given with --data-dir: its cluster is read from the folder itself. */
async function findGivenDisk(source: string, shell: Shell, node: string): Promise<FoundDisk> {
  const found = await inspectFolder(source);
  if (found.state === "unformatted") {
    const hint = "it holds identity.json, guard, log/, state/ and snap/: for the local provider that is nodes/NAME/data";
    throw new Failure(exit.usage, `${source} is not the data folder of a member`, hint);
  }
  const clusterId = found.state === "formatted" ? found.identity.clusterId : null;
  const journal = clusterId === null ? null : await findJournal(shell.home, clusterId);
  if (journal !== null) {
    const folder = clusterFolder(shell.home, journal.name, journal.settings.dataDir);
    const context = contextOfCluster(await readContexts(shell.home), (cluster) => cluster.id === clusterId) ?? null;
    return { ...diskFromJournal(folder, journal, node, "name one of them"), context, source };
  }
  return findUnknown(source, shell, node);
}

async function findJournal(home: string, clusterId: string): Promise<Journal | null> {
  const names = await readdir(clustersFolder(home)).catch(() => []);
  for (const name of names) {
    const journal = await readJournal(clusterFolder(home, name).journal);
    if (journal?.identity?.clusterId === clusterId) return journal;
  }
  return null;
}

/** Nothing here knows the cluster: its own rows say its name and how it was configured. */
async function findUnknown(source: string, shell: Shell, node: string): Promise<FoundDisk> {
  const report = await inspectCopy(source, shell.home);
  const cluster = report.cluster.name;
  const settings = parseSettings(report.configuration);
  const folder = clusterFolder(shell.home, cluster);
  const there = await readJournal(folder.journal);
  if (there !== null && there.identity?.clusterId !== report.cluster.old) {
    const message = `another cluster is called ${cluster} on this computer already`;
    throw new Failure(exit.rejected, message, "recover it with another AETHER_HOME, or destroy that one first");
  }
  const [address] = await chooseAddresses(folder, cluster, 1, null);
  if (address === undefined) throw new Error("one address was asked for");
  const { configuration } = report;
  return {
    cluster,
    folder,
    journal: null,
    context: null,
    source,
    target: dataFolder(folder, node),
    address,
    settings,
    configuration,
  };
}

/** What a folder holds, found out on a copy that is thrown away. */
async function inspectCopy(source: string, home: string): Promise<FolderReport> {
  await makeFolder(home, 0o700);
  await using scratch = await mkdtempDisposable(join(home, ".look-"));
  const now = Date.now();
  const request = {
    source,
    target: scratch.path,
    clusterId: "0".repeat(32),
    address: null,
    actor: { name: "operator", role: "operator" },
    now,
  } as const;
  const inspected = await recoverable(request);
  await inspected.discard();
  return inspected.report;
}

/**
 * Prepares the recovery on a copy of the folder; the caller then commits or discards it. Unusable data is a Failure. So is a disk that is
 * full or may not be written, which is the computer's fault and says nothing of the data.
 */
export async function recoverable(request: RecoverFolderRequest): Promise<PreparedRecovery> {
  const prepared = await prepareRecovery(request).catch((error: unknown) => {
    if (!(error instanceof Error) || !isEnvironment(error)) throw error;
    const why = error.cause instanceof Error ? `${error.message}: ${error.cause.message}` : error.message;
    const hint = "it is locked where it lies and copied to where it goes on: both have to be writable; nothing was changed";
    throw new Failure(exit.failed, `the disk cannot be worked with here: ${why}`, hint);
  });
  if ("unusable" in prepared) throw unusableDisk(prepared);
  return prepared;
}

/** A disk that cannot be gone on with, as the command's failure. */
export function unusableDisk({
  unusable,
  why,
  hint,
}: {
  readonly unusable: string;
  readonly why: string;
  readonly hint: string;
}): Failure {
  const codeIfPresent = unusable === "busy" ? exit.rejected : exit.failed;
  const code = unusable === "nothing" ? exit.notFound : codeIfPresent;
  return new Failure(code, unusable === "damaged" ? `this disk cannot be gone on with: ${why}` : why, hint);
}

/** How the cluster was configured, from its row. Ports and folders were another computer's, and secrets play no part here. */
function parseSettings(configuration: unknown): Journal["settings"] {
  const settings = parseMemberSettings({ ...(configuration as object | null), backup: {} });
  if (settings === null)
    throw new Failure(exit.failed, "the cluster's own configuration cannot be read", "use the build that wrote it");
  const { raft, history } = settings;
  return { raft, history, basePort: null, dataDir: null };
}
