/** What the providers share of a bootstrap: the preflight checks, the look for an existing cluster, and the wait for the nodes' daemons. */
import { open } from "node:fs/promises";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import { fatalSignalsLogged } from "@aether/cloud/internal/local/fatal-signal";
import type { CloudProvider, Instance } from "@aether/cloud/internal/contract/provider";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { clientOf } from "../../base/context/api.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { withContext, type Connection } from "../../base/context/connection.ts";
import { NoAccess } from "../../base/context/https-api.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import type { ClusterPlan } from "./cluster-plan.ts";
import type { Starting } from "./machines.ts";
import type { BackupPlace } from "../../base/repository/place.ts";
import { dialOf, type Journal, type JournalNode, type Seed } from "../../base/home/journal.ts";
import type { Bootstrap, Did } from "./steps.ts";
import { adviseOnExistingCluster } from "./existing-cluster.ts";

export async function preflight(plan: ClusterPlan, cloud: CloudProvider): Promise<Did<CloudProvider>> {
  const checks = await provider(cloud.preflight);
  const broken = checks.filter((check) => !check.ok);
  if (broken.length === 0) return { result: cloud, detail: `${checks.length} checks passed` };
  const list = broken.map(({ check, detail }) => `${check} (${detail})`).join("; ");
  const where = plan.cloud === null ? "this computer" : `the account at ${plan.cloud.provider}`;
  throw new Failure(exit.failed, `${where} is not ready for it: ${list}`, "fix these; nothing has been made yet");
}

/** If the instances cannot be listed, this fails rather than assume that there are none, which would provision them twice. */
export async function findExistingCluster(b: Bootstrap, from: BackupPlace | null): Promise<Did<null>> {
  const { steps, plan } = b;
  const journal = steps.journal;
  const instances = await provider(b.provider.compute.list(clusterLabels(plan.name)));
  if (journal.state === "destroying") {
    throw new Failure(
      exit.rejected,
      `${plan.name} is being destroyed`,
      `finish that first: aether cluster destroy ${plan.name} --yes`,
    );
  }
  // A cluster that was itself made from this backup would only be verified, and has nothing left to verify.
  if (from !== null && journal.state === "ready" && journal.cloud !== undefined && instances.length === 0)
    throw new Failure(
      exit.rejected,
      `${plan.name} is a cluster already, without machines`,
      await adviseOnExistingCluster(b.shell, plan.name),
    );
  await refuseOtherBackup(b, journal, from);
  if (journal.identity === null) {
    if (instances.length === 0) return { result: null, detail: "none: a new cluster" };
    const names = instances.map((instance) => instance.name).join(", ");
    // A cluster from a backup adopts the disks and the load balancer.
    const flag = from !== null && plan.cloud !== null ? " --machines-only" : "";
    const hint = `only if that cluster is yours and has ended, remove them: aether cluster destroy ${plan.name}${flag}`;
    throw new Failure(
      exit.rejected,
      `instances of a cluster ${plan.name} exist (${names}), but no journal tells whose they are`,
      hint,
    );
  }
  if (journal.state === "ready") {
    const count = journal.identity.nodes.length;
    const scaled = count === plan.size ? "" : `, with ${counted(count, "node")} by now (the file says ${plan.size})`;
    const since = momentText(journal.step.at);
    return { result: null, detail: `ready since ${since}${scaled}; verifying only` };
  }
  refuseOtherPlan(b);
  return { result: null, detail: `an unfinished one, ${instances.length} of ${plan.size} instances; going on` };
}

/** An unfinished cluster must be finished from the backup that it was begun from. A ready one takes no other backup by a bootstrap. */
async function refuseOtherBackup(b: Bootstrap, journal: Journal, from: BackupPlace | null): Promise<void> {
  const begun = journal.fromBackup;
  const same = begun !== undefined && begun.repository === from?.repository && begun.commit.startsWith(hexOf(from.commit));
  const needsNoBackup = from === null && (begun === undefined || journal.state === "ready");
  if (same || needsNoBackup) return;
  if (journal.state === "ready") {
    const hint = await adviseOnExistingCluster(b.shell, journal.name);
    throw new Failure(exit.rejected, `${journal.name} is a cluster already: --from-backup makes a new one`, hint);
  }
  if (begun === undefined) return;
  const message = `${journal.name} was begun from the backup ${begun.repository}@${begun.commit}`;
  throw new Failure(exit.rejected, message, "finish it with that same --from-backup, or destroy it");
}

/** The commit as a hex prefix. A name such as HEAD or main gives "", which matches whatever commit the first run resolved it to. */
const hexOf = (commit: string | null): string => (commit === null || !/^[0-9a-f]{4,40}$/.test(commit) ? "" : commit);

/** Refuses a file with other settings than those that the unfinished cluster was begun with. */
export function refuseOtherPlan({ plan, steps }: Pick<Bootstrap, "plan" | "steps">): void {
  const begun = steps.journal;
  if (isSameJson(begun.settings, plan.settings) && isSameJson(begun.configuration, plan.configuration)) return;
  const message = `${plan.name} was begun with another configuration than this file's`;
  throw new Failure(exit.rejected, message, "finish it with the file it was begun with (then scale or set), or destroy it");
}

/** "2 made, 1 already there", from whether each node's instance was made by this run. */
export function formatMade(wasMade: readonly boolean[]): string {
  const made = wasMade.filter(Boolean).length;
  const there = wasMade.length - made;
  return [made === 0 ? "" : `${made} made`, there === 0 ? "" : `${there} already there`].filter((part) => part !== "").join(", ");
}

/** {@link awaitDaemons} over a connection of its own, at the addresses where this computer reaches the nodes. */
export function awaitNodes(
  cloud: CloudProvider,
  nodes: readonly JournalNode[],
  { context, withinMs, inform }: Pick<Starting, "context" | "withinMs" | "inform">,
): Promise<void> {
  const dialled = nodes.map((node) => ({ ...node, address: dialOf(node) }));
  return withContext(context, (connection) => awaitDaemons(cloud, connection, dialled, context.cluster.name, withinMs, inform));
}

/** The time for a daemon's answer grows with the wait, from the first to the last. A slow host would miss a fixed one for ever. */
const answerMs = { first: 1_000, last: 10_000 };
/** A question to the provider is a login on the very host that is starting, or a cloud's request. It gets one part in so many of the time. */
const providerShare = 5;
/** A daemon that is starting refuses connections, so the reason for its silence is shown only after this time. */
const normalStartMs = 30_000;

/** Resolves when each node's daemon answers; fails soon, with its last words, when one ends. */
export async function awaitDaemons(
  cloud: CloudProvider,
  connection: Connection,
  nodes: readonly Seed[],
  cluster: string,
  withinMs: number,
  report: (text: string) => void,
): Promise<void> {
  const silent = new Set(nodes.map((node) => node.name));
  const reasonByNode = new Map<string, string>();
  const began = performance.now();
  let providerDueAt = began;
  await waitFor(
    { what: "every daemon answers", withinMs, inform: report, hint: `look at their logs in the nodes' folders` },
    async () => {
      const asked = nodes.filter((node) => silent.has(node.name));
      const timeoutMs = Math.min(answerMs.last, Math.max(answerMs.first, Math.round((performance.now() - began) / 2)));
      await Promise.all(
        asked.map(async (node) => {
          const why = await whySilent(connection, node.address, timeoutMs);
          if (why === null) silent.delete(node.name);
          else reasonByNode.set(node.name, why);
        }),
      );
      if (silent.size === 0) return { ready: null };
      const now = performance.now();
      if (now >= providerDueAt) {
        await failIfEnded(cloud, cluster, silent, { areStarted: true });
        providerDueAt = now + providerShare * (performance.now() - now);
      }
      const isLate = now - began > Math.min(normalStartMs, withinMs / 2);
      const names = [...silent].map((name) => (isLate ? `${name} (${reasonByNode.get(name)})` : name));
      return { waiting: `waiting for ${names.join(", ")}` };
    },
  );
}

/** There is no use in waiting for a daemon that has ended: fails with its last words. */
export async function failIfEnded(
  cloud: CloudProvider,
  cluster: string,
  names: ReadonlySet<string>,
  { areStarted = false } = {},
): Promise<void> {
  for (const instance of await provider(cloud.compute.list(clusterLabels(cluster)))) {
    if (!names.has(instance.name)) continue;
    if (instance.state === "failed") throw await endedByItself(instance);
    // A vendor may still list a machine as stopped after its start. A local process has no such delay.
    if (areStarted && instance.state === "stopped" && instance.facts["log"] !== undefined)
      throw new Failure(exit.failed, `${instance.name} was switched off while it started`, "see: aether fence list");
  }
}

/**
 * Null when the daemon answers, else why it does not. A refused handshake is only waited out: the machine may be handing the port over from
 * the program that waited for its enrollment to its daemon.
 */
async function whySilent(connection: Connection, address: string, timeoutMs: number): Promise<string | null> {
  const api = connection.member(address);
  try {
    await clientOf(api).health.live({ timeoutMs });
    return null;
  } catch (error) {
    if (error instanceof NoAccess) throw error;
    if (error instanceof Failure && (error.code === exit.notReady || error.reason === "unauthenticated")) return error.message;
    throw error;
  } finally {
    api.close();
  }
}

async function endedByItself(instance: Instance): Promise<Failure> {
  const { host } = instance.facts;
  if (host !== undefined)
    return new Failure(exit.failed, `${instance.name} has ended on ${host}`, "its log is there: sudo journalctl -u aetherd");
  if (instance.facts["log"] === undefined) {
    const hint = "the vendor's console shows what the machine printed";
    return new Failure(exit.failed, `the machine of ${instance.name} has failed (${instance.rawState})`, hint);
  }
  const log = String(instance.facts["log"]);
  await fatalSignalsLogged();
  const words = await lastLines(log, 5);
  return new Failure(exit.failed, `${instance.name} ended by itself; its last words:\n${words}`, `the whole log: ${log}`);
}

/** The end of a file, at most 4 KiB of it. */
async function lastLines(path: string, count: number): Promise<string> {
  const file = await open(path, "r").catch(() => null);
  if (file === null) return "  (no log)";
  try {
    const { size } = await file.stat();
    const bytes = Buffer.alloc(Math.min(size, 4096));
    await file.read(bytes, 0, bytes.length, size - bytes.length);
    const lines = bytes.toString("utf8").trimEnd().split("\n").slice(-count);
    return lines.map((line) => `  ${line}`).join("\n");
  } finally {
    await file.close();
  }
}
