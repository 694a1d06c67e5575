/**
 * The steps of `aether cluster recover` after its decision is in the journal. Each step is idempotent: the command can be killed at any
 * point, and the next run resumes from the first step.
 */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { make as redact, value as reveal, type Redacted } from "effect/Redacted";
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import { detachInstance } from "@aether/cloud/internal/local/detach";
import type { Instance } from "@aether/cloud/internal/contract/provider";
import type { FinishedRecovery } from "@aether/node/internal/cluster/recovery/recover-folder";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { clientOf } from "../../base/context/api.ts";
import { contextFor } from "../provision/identity.ts";
import { writeJournal, type JournalNode } from "../../base/home/journal.ts";
import { ownName } from "../../base/pki/person.ts";
import { issueMember, issuePeople, openAuthority } from "../../base/pki/pki.ts";
import { findSecret } from "../../base/pki/cluster-secret.ts";
import { awaitDaemons } from "../provision/provision.ts";
import { instanceSpec, localProvider } from "../../base/provider/local-cluster.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { connectContext } from "../../base/context/connection.ts";
import { saveContext, type Context } from "../../base/context/contexts.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { removeRecoverJournal, type RecoverJournal } from "../../base/home/recover-journal.ts";
import { reconcileLocalAgents, stopLocalAgents } from "../provision/local-agents.ts";
import { numberedSteps, type Report, type StepOutcome } from "./steps.ts";

export const stepNames = [
  "put the recovered disk in its place",
  "issue certificates",
  "set the other members aside",
  "start the member",
  "wait until it leads",
  "verify the cluster",
] as const;

export interface PendingRecovery {
  readonly shell: Shell;
  readonly folder: ClusterFolder;
  readonly journal: RecoverJournal;
  readonly withinMs: number;
  /** Moves the recovered disk into the member's folder, unless an earlier run has. */
  readonly place: () => Promise<FinishedRecovery>;
}

export interface Recovery extends FinishedRecovery {
  /** Where the folders of the other members are kept. */
  readonly kept: readonly string[];
  readonly index: number;
}

/** Resolves when the recovered cluster serves and the journal is removed. */
export async function resumeRecovery(pending: PendingRecovery): Promise<Recovery> {
  const { step, report } = numberedSteps(stepNames, pending.shell);
  const placed = await step("put the recovered disk in its place", async () => {
    const done = await pending.place();
    return [done, `the old one is kept in ${done.retired}`];
  });
  const context = await step("issue certificates", () => issueCertificates(pending));
  const kept = await step("set the other members aside", () => retireOldMembers(pending));
  await step("start the member", () => startMember(pending, context, report));
  const index = await step("wait until it leads", () => awaitLeadership(pending, context, report));
  await step("verify the cluster", () => verifyCluster(pending, context));
  await removeRecoverJournal(pending.folder);
  await restartAgents(pending, context);
  return { ...placed, kept, index };
}

/** Restarts the local agents with the survivor's address, and ends those of the other members. A failure is only a warning. */
async function restartAgents({ shell, folder, journal, withinMs }: PendingRecovery, context: Context): Promise<void> {
  const progress = follow(shell);
  try {
    await stopLocalAgents(journal.next.name, folder);
    await reconcileLocalAgents(context, {
      journal: journal.next,
      folder,
      withinMs,
      inform: (text) => progress.inform(text),
    }).finally(() => progress.end());
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    shell.err(`warning: ${error.message}; to start the agents: aether cluster start\n`);
  }
}

const newIdentity = ({ journal }: PendingRecovery): { readonly clusterId: string; readonly node: JournalNode } => {
  const { identity } = journal.next;
  const node = identity?.nodes[0];
  if (identity === null || node === undefined) throw new Error("a recovered cluster has one node");
  return { clusterId: identity.clusterId, node };
};

async function issueCertificates(pending: PendingRecovery): Promise<StepOutcome<Context>> {
  const { shell, folder, journal } = pending;
  const { clusterId, node } = newIdentity(pending);
  const secret = await findOrCreateSecret(pending);
  const authority = await openAuthority(folder.pki, clusterId, journal.next.name, reveal(secret));
  await issuePeople(authority, ownName(shell.env));
  await issueMember(authority, node.name);
  const context = contextFor(journal.next, authority);
  await saveContext(shell.home, context, true);
  return [context, "for the new cluster id"];
}

/** A disk from another computer may come without a secret or a CA. The new cluster then gets a random secret, as any local one does. */
async function findOrCreateSecret({ shell, folder, journal }: PendingRecovery): Promise<Redacted> {
  const { security } = (journal.next.configuration ?? {}) as { readonly security?: { readonly cluster_secret?: string } };
  const hasNoSecret = (await readIfThere(folder.secret)) === null && security?.cluster_secret === undefined;
  const needsNewSecret = hasNoSecret && (await readIfThere(join(folder.pki, "ca.pem"))) === null;
  if (!needsNewSecret) return findSecret(journal.next, folder, shell);
  const secret = randomBytes(32).toString("base64url");
  await writeDurably(folder.secret, `${secret}\n`, 0o600);
  return redact(secret);
}

/** Stops and unregisters the old cluster's members. Their folders are renamed, never deleted: they may hold entries that the survivor lacks. */
async function retireOldMembers(pending: PendingRecovery): Promise<StepOutcome<readonly string[]>> {
  const { folder, journal } = pending;
  const { next, others, oldClusterId } = journal;
  const { clusterId } = newIdentity(pending);
  const cloud = localProvider(next.name, folder);
  const instances = await provider(cloud.compute.list(clusterLabels(next.name)));
  const kept: string[] = [];
  for (const name of new Set([...others, ...instances.map((instance) => instance.name)])) {
    const instance = instances.find((one) => one.name === name);
    // The new cluster's member, which an earlier run has started.
    if (instance?.labels[labelKeys.clusterId] === clusterId) continue;
    if (instance !== undefined) await stopMember(pending, instance);
    const isSurvivor = name === journal.node;
    // The survivor is only unregistered: its folder holds the recovered data, and it starts again as the new cluster's member.
    const keepAs = isSurvivor ? null : `retired-${name}-${oldClusterId.slice(0, 8)}`;
    const released = await detachInstance({ registryDir: folder.registry, nodesDir: folder.nodes }, name, keepAs);
    if ("refused" in released) throw new Failure(exit.rejected, released.refused, "end it, then run this again");
    if (!isSurvivor && released.keptIn !== null) kept.push(released.keptIn);
  }
  return [kept, kept.length === 0 ? "there are none here" : `kept: ${kept.join(", ")}`];
}

/** Kills a member that does not stop in time. That is safe: its disk is left as after a power cut. */
async function stopMember({ folder, journal }: PendingRecovery, instance: Instance): Promise<void> {
  if (!["running", "pending", "stopping"].includes(instance.state)) return;
  const { power } = localProvider(journal.next.name, folder).compute;
  try {
    await provider(power(instance.id, "stop-graceful"));
  } catch (error) {
    if (!(error instanceof Failure) || error.code !== exit.notReady) throw error;
    await provider(power(instance.id, "stop-hard"));
  }
}

async function startMember(pending: PendingRecovery, context: Context, report: Report): Promise<StepOutcome<null>> {
  const { folder, journal, withinMs } = pending;
  const { clusterId, node } = newIdentity(pending);
  await writeJournal(folder.journal, journal.next);
  const cloud = localProvider(journal.next.name, folder);
  const { instance } = await provider(cloud.compute.ensure(instanceSpec(journal.next, clusterId, node, folder)));
  if (instance.state !== "running") await provider(cloud.compute.power(instance.id, "start"));
  const connection = await connectContext(context);
  try {
    await awaitDaemons(cloud, connection, [node], journal.next.name, withinMs, report);
  } finally {
    connection.close();
  }
  return [null, `${node.name} answers at ${node.address}`];
}

async function awaitLeadership(pending: PendingRecovery, context: Context, reportProgress: Report): Promise<StepOutcome<number>> {
  const { clusterId, node } = newIdentity(pending);
  const connection = await connectContext(context);
  try {
    const api = connection.member(node.address);
    const hint = "its log tells more: aetherd.log in its folder";
    const index = await waitFor(
      { what: `${node.name} leads`, withinMs: pending.withinMs, inform: reportProgress, hint },
      async () => {
        const answer = await clientOf(api).health.member();
        if (answer.cluster.id === clusterId && answer.leader?.member === answer.member) return { ready: answer.applied };
        return { waiting: `it is ${answer.role}` };
      },
    );
    return [index, `entry ${index} is applied`];
  } finally {
    connection.close();
  }
}

/** Reads through the new cluster's API, which proves that it commits. */
async function verifyCluster(pending: PendingRecovery, context: Context): Promise<StepOutcome<null>> {
  const { clusterId, node } = newIdentity(pending);
  const connection = await connectContext(context);
  try {
    const options = { timeoutMs: pending.withinMs };
    const row = await clientOf(connection.api).cluster.get(options);
    const { nodes } = await clientOf(connection.api).nodes.list(options);
    const staying = nodes.filter(({ left }) => !left).map(({ name }) => name);
    if (row.clusterId !== clusterId || staying.length !== 1 || staying[0] !== node.name) {
      const message = `the cluster says that it is ${row.clusterId}, with ${staying.join(", ")}`;
      throw new Failure(exit.failed, message, "keep its folders: this is a defect of Aether");
    }
    return [null, `one member, ${nodes.length - 1} gone, size ${row.size}`];
  } finally {
    connection.close();
  }
}
