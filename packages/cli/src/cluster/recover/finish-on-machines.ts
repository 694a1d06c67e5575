/** The steps of a recovery on machines after its decision. Each can be repeated, so an interrupted run begins again at the first. */
import { value as reveal } from "effect/Redacted";
import { isAgentInstallation, nodeOf } from "@aether/cloud/internal/hosts/installations";
import { SettleGeneration } from "@aether/core/internal/cluster/generation/commands";
import { generationId } from "@aether/core/internal/cluster/generation/state";
import type { FinishedRecovery } from "@aether/node/internal/cluster/recovery/recover-folder";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { connectContext, type Connection } from "../../base/context/connection.ts";
import { saveContext, type Context } from "../../base/context/contexts.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import { writeJournal, type Journal } from "../../base/home/journal.ts";
import { removeRecoverJournal, type RecoverJournal } from "../../base/home/recover-journal.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import { findSecret } from "../../base/pki/cluster-secret.ts";
import { ownName } from "../../base/pki/person.ts";
import { issuePeople, openAuthority, type Authority } from "../../base/pki/pki.ts";
import { orNull } from "../../base/placement/read.ts";
import { onHosts, openHosts } from "../../base/provider/hosts-access.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { awaitAdded } from "../cloud/cloud-scale.ts";
import { refreshJournal } from "../cloud/refresh.ts";
import { someNames } from "../provision/agents.ts";
import { contextFor } from "../provision/identity.ts";
import { openVendor, runRecovery, type MemberMachine } from "./member-machines.ts";
import { proveDeleted } from "./prove-deleted.ts";
import { summariseRecovery, volumeNameIn } from "./report-text.ts";
import { numberedSteps, type Report, type StepOutcome } from "./steps.ts";
import { findCloudSecret } from "../../base/provider/cloud-secrets.ts";
import { agentFolder } from "@aether/cloud/internal/hosts/scripts";

export interface DecidedRecovery {
  readonly call: Invocation;
  readonly shell: Shell;
  readonly folder: ClusterFolder;
  readonly decided: RecoverJournal;
  readonly survivor: MemberMachine;
}

const stepNames = [
  "recover the member on its machine",
  "issue certificates",
  "wait until it leads",
  "wait for the agents",
  "grow back",
] as const;
const memberMs = 120_000;
const machineMs = 600_000;

export async function finishOnMachines(recovery: DecidedRecovery): Promise<void> {
  const { shell, folder, decided, survivor } = recovery;
  const { node, oldClusterId, lost = [], next } = decided;
  const isInCloud = next.cloud !== undefined;
  const { step, report } = numberedSteps(isInCloud ? stepNames : stepNames.slice(0, -1), shell);
  const recovered = await step("recover the member on its machine", async () => {
    const clusterId = next.identity?.clusterId ?? "";
    const done = await runRecovery(survivor, {
      action: "recover",
      node,
      oldClusterId,
      clusterId,
      actor: ownName(shell.env),
      lost,
    });
    return [done, `its old log is kept there in ${done.retired}`];
  });
  const connection = await connectContext(await step("issue certificates", () => switchThisComputer(recovery)));
  try {
    const index = await step("wait until it leads", () => awaitLeadership(recovery, connection.api, report));
    const unreported = await step("wait for the agents", () => awaitAgents(recovery, connection.api, report));
    const size = recovered.report.inventory?.size ?? 1;
    if (isInCloud) await clientOf(connection.api).cluster.scale(once({ body: { size } }));
    // The leader makes the machines by itself from here on. A vendor that refuses them must not keep other commands locked out.
    await removeRecoverJournal(folder);
    const added = isInCloud ? await step("grow back", () => awaitNewMembers(recovery, connection, report)) : [];
    printOutcome(recovery, recovered, { index, unreported, added });
  } finally {
    connection.close();
  }
}

/** Fails unless this computer has the cluster's secret. */
export async function openClusterAuthority(journal: Journal, folder: ClusterFolder, shell: Shell): Promise<Authority> {
  const secret = await (journal.cloud === undefined ? findSecret : findCloudSecret)(journal, folder, shell);
  return openAuthority(folder.pki, journal.identity?.clusterId ?? "", journal.name, reveal(secret));
}

async function switchThisComputer({ shell, folder, decided: { next, others } }: DecidedRecovery): Promise<StepOutcome<Context>> {
  const authority = await openClusterAuthority(next, folder, shell);
  await issuePeople(authority, ownName(shell.env));
  await writeJournal(folder.journal, next);
  const context = contextFor(next, authority);
  await saveContext(shell.home, context, false);
  if (next.hosts !== undefined) {
    const hosts = openHosts(next.hosts, folder, shell);
    const records = await onHosts(() => hosts.records());
    for (const record of records)
      if (!isAgentInstallation(record) && others.includes(nodeOf(record))) await hosts.abandon(record);
  }
  return [context, "for the new cluster id"];
}

/** A read that is not stale proves that the member leads and commits. */
async function awaitLeadership({ call, survivor }: DecidedRecovery, api: Api, report: Report): Promise<StepOutcome<number>> {
  const hint = "run this again; on its machine, see: journalctl -u aetherd";
  const withinMs = call.duration("timeout") ?? memberMs;
  const index = await waitFor({ what: `${survivor.node} leads`, withinMs, everyMs: 250, inform: report, hint }, async () => {
    try {
      return { ready: (await clientOf(api).cluster.get({ timeoutMs: 5_000 })).index };
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return { waiting: error.message };
    }
  });
  return [index, `entry ${index} is applied`];
}

/**
 * Nothing is placed until every agent has reported. Agents whose machines are deleted never will, so the wait is ended for them. Resolves
 * with the agents that the cluster still waits for when the time is over.
 */
async function awaitAgents(recovery: DecidedRecovery, api: Api, report: Report): Promise<StepOutcome<readonly string[]>> {
  const deleted = await findDeletedAgents(recovery, api);
  const until = performance.now() + (recovery.call.duration("timeout") ?? memberMs);
  const unreported = await waitFor(
    { what: "the agents have reported", withinMs: Infinity, everyMs: 500, inform: report },
    async () => {
      const { generation, settled } = await clientOf(api).generation.get();
      const active = settled ? [] : await readActiveAgents(api);
      const names = active.filter(({ agent }) => generation === null || agent?.generation !== generation).map(({ name }) => name);
      if (names.length === 0 || performance.now() >= until) return { ready: names };
      if (generation === null || names.some((name) => !deleted.includes(name)))
        return { waiting: `waiting for ${someNames(names)}` };
      // The member refuses if a replicated volume could start from old data. The operator then decides.
      const written = await orNull(clientOf(api).cluster.command(once({ body: SettleGeneration.of(generationId, {}) })));
      return { ready: written === null ? names : [] };
    },
  );
  return [unreported, unreported.length === 0 ? "all that are left have reported" : `no report from ${someNames(unreported)}`];
}

async function findDeletedAgents({ shell, folder, decided, survivor }: DecidedRecovery, api: Api): Promise<readonly string[]> {
  const vendor = await openVendor(decided.next, folder, shell, survivor);
  if (vendor === null) return [];
  const { instances } = await clientOf(api).instances.list();
  const active = new Set((await readActiveAgents(api)).map(({ name }) => name));
  const sought = instances
    .filter(({ node, id }) => active.has(node) && id !== null)
    .map(({ node, id }) => ({ node, instance: id }));
  return proveDeleted(vendor, sought);
}

async function awaitNewMembers(
  { call, shell, folder, decided }: DecidedRecovery,
  connection: Connection,
  report: Report,
): Promise<StepOutcome<readonly string[]>> {
  // The journal learns the new names first, because `cluster destroy` expects as many machines as the journal has nodes.
  const journal = await refreshJournal({ shell, folder, connection }, decided.next);
  const added = (journal.identity?.nodes ?? []).map(({ name }) => name).filter((name) => name !== decided.node);
  for (const name of added)
    await awaitAdded({ connection, withinMs: call.duration("timeout") ?? machineMs, inform: report }, name);
  await refreshJournal({ shell, folder, connection }, journal);
  return [added, added.length === 0 ? "it had one member" : `added ${added.join(", ")}`];
}

function printOutcome(
  { call, shell, decided: { node, next, lost = [] } }: DecidedRecovery,
  { report, retired }: FinishedRecovery,
  outcome: { readonly index: number; readonly unreported: readonly string[]; readonly added: readonly string[] },
): void {
  const lostVolumes = (report.inventory?.members ?? []).flatMap((member) => (member.node === node ? [] : member.volumes));
  const kept = lost.filter(({ end }) => end !== "deleted").map((member) => member.node);
  const removal = next.cloud === undefined ? "aether cluster host clean HOST" : "aether cloud orphans --delete";
  const lines = [
    `cluster ${next.name} goes on as ${report.cluster.id} on ${[node, ...outcome.added].join(", ")}, with everything up to entry ${report.upTo}`,
  ];
  if (outcome.unreported.length > 0)
    lines.push(`nothing is started until ${someNames(outcome.unreported)} report; if they are off: aether agent abandon`);
  if (next.cloud === undefined) lines.push(`to grow back: aether cluster scale --members ${report.inventory?.size}`);
  const login = next.cloud === undefined ? "" : "; to copy it: aether node ssh NODE";
  if (kept.length > 0) lines.push(`the newest data of ${kept.join(", ")} stays there, in ${agentFolder}/volumes${login}`);
  for (const volume of lostVolumes)
    lines.push(`to get a lost volume back from its backup: aether volume restore ${volumeNameIn(report, volume)}`);
  if (kept.length > 0) lines.push(`to erase ${kept.join(", ")} afterwards: ${removal}`);
  if (next.cloud !== undefined)
    lines.push("use no older release in this account: it may take this cluster's machines for orphans");
  lines.push("other operators need new access files: aether operator add NAME");
  const result = { ...summariseRecovery(report), ...outcome, retired, kept: [], retiredVolumes: null, lost, lostVolumes };
  printResult(call, shell, result, lines.join("\n"));
}
