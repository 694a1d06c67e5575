import { consentTo } from "@aether/core/internal/cluster/consent/commands";
import { shortDigest } from "@aether/core/internal/workloads/artifact/names";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { readJournal } from "../../base/home/journal.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import { clientOf, type Api, type NodeAnswer, type Written } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import { readFence } from "../../fencing/fence/api.ts";
import { confirmDrain } from "../../base/placement/drain-plan.ts";
import { Evacuation } from "../../base/placement/evacuation.ts";
import { confirmDiskLoss } from "../../storage/volume/disk-stakes.ts";
import { VolumeMoves } from "../../base/placement/volume-moves.ts";
import { drain } from "../../base/members/drain.ts";
import { orNull } from "../../base/placement/read.ts";
import { clusterFolder } from "../../base/home/home.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { askDuty, findNode, followNode } from "../../base/members/row.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import { syncJournal } from "../journal/sync.ts";
import { machinesOf } from "../machines/machines-of.ts";

const followMs = 60_000;

/** `aether node shutdown NODE`: out of the membership, process ended. A data folder here or on a host stays for whoever wants to look. */
export const run: Run = async (call, shell) => {
  const reason = call.text("reason") ?? "";
  if (call.switched("force") && reason === "" && !shell.inIsTerminal)
    throw usage("--force needs --reason TEXT", "it is written into the log, for whoever asks later why");
  const deadlineMs = call.duration("deadline");
  if (deadlineMs !== undefined && call.switched("detach"))
    throw usage("a shutdown has to wait for its drain", "first: aether node drain NODE --deadline TIME --detach");
  const connection = await connect(call, shell);
  const name = await nodeNamed(connection.api, call.arg("node"));
  const progress = follow(shell);
  const options = { reason, withinMs: call.duration("timeout") ?? followMs, inform: (text: string) => progress.inform(text) };
  if (deadlineMs !== undefined) {
    // A forced shutdown gives the volumes up, so it does not wait for them.
    const keepsVolumes = call.switched("force");
    await confirmDrain(connection.api, shell, [name], { yes: call.switched("yes"), keepsVolumes });
    const evacuation = new Evacuation(connection.api, name, progress.printLine);
    await drain(connection.api, name, {
      ...options,
      deadlineMs,
      evacuation,
      keepVolumes: keepsVolumes,
      volumeMoves: new VolumeMoves(connection.api, name, progress.printLine),
      detached: false,
      patient: call.duration("timeout") === undefined,
    });
  }
  const force = call.switched("force");
  const givenUp = await beginOrForce(connection.api, shell, name, { ...options, force }, confirmedVolumes(call));
  if (call.switched("detach")) {
    connection.close();
    printResult(call, shell, { name, duty: "shutting-down", left: false }, `${name} is shutting down`);
    return exit.done;
  }
  const node = await untilLeft(connection.api, name, options);
  // An agent that was joined by hand has nothing on this computer to clean up. Only its own word says that it has ended.
  const confirmed = node !== null && isJoinedByHand(node) ? await hasConfirmed(connection.api, node) : undefined;
  if (force) await noteSingletons(connection.api, name, progress.printLine);
  connection.close();
  if (!isJoinedByHand(node)) await cleanUpNode(shell, connection.context.cluster.name, name, givenUp, options.inform);
  progress.end();
  const how = confirmed === false ? "without confirming it: its agent and its work may still run" : "and its process has ended";
  printResult(call, shell, { name, duty: "shutting-down", left: true, confirmed }, `${name} has left the cluster ${how}`);
  return exit.done;
};

/** It is no member, and the provider has not made it. So nothing erases its disk when it leaves. */
const isJoinedByHand = (node: NodeAnswer | null): boolean => node?.member === 0 && node.agent?.managed === false;

export interface ShutdownOptions {
  readonly force: boolean;
  readonly reason: string;
  readonly withinMs: number;
  readonly inform: (text: string) => void;
}

async function beginShutdown(
  api: Api,
  name: string,
  options: ShutdownOptions,
  confirmed: readonly string[] = [],
): Promise<Written> {
  if (!options.force) await refuseLastCopies(api, name);
  const { force, reason } = options;
  // Without force, a consent counts only for the data that a failover has left on a cloud machine.
  return askDuty(api, name, "shutdown", { force, reason, ...consentTo(confirmed) });
}

/** Refuses if the node has the only copy of an artifact. The log does not say who holds an artifact's bytes, so no rule can check this. */
export async function refuseLastCopies(api: Api, name: string): Promise<void> {
  const last = await clientOf(api)
    .artifacts.onlyOn(name)
    .catch((error: unknown) => {
      if (!(error instanceof Failure) || error.code !== exit.notFound) throw error;
    });
  const [first] = last?.digests.map(shortDigest) ?? [];
  if (first === undefined) return;
  // The depot's blobs are artifacts that `artifact show` does not find.
  const isBlob = await clientOf(api)
    .artifacts.get(first)
    .then(
      () => false,
      (error: unknown) => error instanceof Failure && error.code === exit.notFound,
    );
  const what = isBlob ? "a role bundle's blob" : "artifact";
  const see = isBlob ? "aether cluster status" : `aether artifact show ${first}`;
  const hint = `run this again when another member has fetched it; see: ${see}`;
  throw new Failure(exit.rejected, `only ${name} holds ${what} ${first}`, hint);
}

/**
 * Begins the shutdown. If it gets a refusal that --force overrides, a user at a terminal is asked whether to force it, and for a reason.
 * Force names no volume, so each that the node has needs consent of its own. Resolves with those that are given up.
 */
export async function beginOrForce(
  api: Api,
  shell: Shell,
  name: string,
  options: ShutdownOptions,
  confirmed: readonly string[],
): Promise<readonly string[]> {
  if (!options.force) {
    try {
      await beginShutdown(api, name, options, confirmed);
      return [];
    } catch (error) {
      const canForce = error instanceof Failure && forcible.some((reason) => reason === error.reason);
      if (!canForce || !shell.inIsTerminal) throw error;
      shell.err(`${error.message}\n`);
      await confirm(shell, `Force it: ${name} leaves the cluster as it is, and what only it holds is lost`, false);
    }
  }
  const disk = isJoinedByHand(await findNode(api, name)) ? "kept" : "erased";
  const givenUp = await confirmDiskLoss(api, shell, name, confirmed, disk);
  const reason = options.reason === "" ? (await shell.ask("Why? It is written into the log: ")).trim() : options.reason;
  if (reason === "") throw usage("a forced shutdown needs a reason: nothing was changed", "give one, or --reason TEXT");
  await askDuty(api, name, "shutdown", { force: true, reason, ...consentTo(givenUp) });
  return givenUp;
}

const forcible = ["illegal_transition", "quorum_at_risk"] as const;

/** Resolves when the node is out of the membership. */
export async function shutDown(api: Api, name: string, options: ShutdownOptions): Promise<void> {
  try {
    await beginShutdown(api, name, options);
  } catch (error) {
    // The shutdown that an interrupted run began may have ended since this run looked. A node that has left, or is unknown (null), is done.
    const node = error instanceof Failure && error.reason === "illegal_transition" ? await findNode(api, name) : undefined;
    if (node === undefined || (node !== null && !node.left)) throw error;
    return;
  }
  await untilLeft(api, name, options);
}

function untilLeft(api: Api, name: string, options: Pick<ShutdownOptions, "withinMs" | "inform">): Promise<NodeAnswer | null> {
  const wait = { api, name, what: `${name} has left the cluster`, withinMs: options.withinMs, inform: options.inform };
  return followNode(wait, (node) =>
    node === null || node.left
      ? { ready: node }
      : { waiting: `${name} is ${node.member === 0 ? "stopping its work" : "leaving the membership"}` },
  );
}

/** Warns of singletons that still wait for a fence: that a node has left the cluster does not prove that its host is off. */
async function noteSingletons(api: Api, name: string, tell: (line: string) => void): Promise<void> {
  const fence = await orNull(readFence(api, name));
  if (fence === null || fence.instances.length === 0) return;
  tell(`note: waiting for a proof that ${name} is off: ${someOf(fence.instances)}; see: aether fence show ${name}`);
}

/** Whether an agent that has left said itself that nothing runs on it. */
async function hasConfirmed(api: Api, { name, index }: NodeAnswer): Promise<boolean> {
  const { entries } = await clientOf(api).log.history("agent", name, { query: { from: index, limit: 1 } });
  return entries.some(({ events }) => events.some((event) => "confirmed" in event && event.confirmed === true));
}

/** Stops the node that has left and drops it from this computer's journal. Does nothing if the cluster is not managed from here. */
async function cleanUpNode(
  shell: Shell,
  cluster: string,
  name: string,
  givenUp: readonly string[],
  report: (text: string) => void,
): Promise<void> {
  const { home } = shell;
  await syncJournal(shell, cluster);
  const journal = await readJournal(clusterFolder(home, cluster).journal);
  if (journal === null) return;
  const { retire } = await machinesOf(journal);
  if (retire === undefined) return;
  const folder = clusterFolder(home, cluster, journal.settings.dataDir);
  await withClusterLock(folder, `release ${name}`, () => retire({ shell, folder, journal, inform: report }, name, givenUp));
}
