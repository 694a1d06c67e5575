/** A recovered member that runs on its own host or cloud machine. */
import { value as reveal } from "effect/Redacted";
import { isAgentInstallation, nodeOf } from "@aether/cloud/internal/hosts/installations";
import { SettleGeneration } from "@aether/core/internal/cluster/generation/commands";
import { generationId } from "@aether/core/internal/cluster/generation/state";
import type { FinishedRecovery } from "@aether/node/internal/cluster/recovery/recover-folder";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import type { Journal } from "../../base/home/journal.ts";
import type { RecoverJournal } from "../../base/home/recover-journal.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import { findSecret } from "../../base/pki/cluster-secret.ts";
import { ownName } from "../../base/pki/person.ts";
import { openAuthority, type Authority } from "../../base/pki/pki.ts";
import { orNull } from "../../base/placement/read.ts";
import { onHosts, openHosts } from "../../base/provider/hosts-access.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { awaitAdded } from "../cloud/cloud-scale.ts";
import { refreshJournal } from "../cloud/refresh.ts";
import { someNames } from "../provision/agents.ts";
import { openVendor, runRecovery, type MemberMachine } from "./member-machines.ts";
import { proveDeleted } from "./prove-deleted.ts";
import { volumeNameIn } from "./report-text.ts";
import { findCloudSecret } from "../../base/provider/cloud-secrets.ts";
import { agentFolder } from "@aether/cloud/internal/hosts/scripts";
import type { Shown } from "../../base/terminal/result.ts";
import type { Did } from "../provision/steps.ts";
import type { DecidedRecovery, Recovering, Survivor } from "./finish.ts";

const stepNames = ["recover the member on its machine", "issue certificates", "wait until it leads", "wait for the agents"];
const machineMs = 600_000;

export function machineSurvivor({ shell, folder, decided }: DecidedRecovery, machine: MemberMachine): Survivor {
  const { node, oldClusterId, lost = [], next } = decided;
  const isInCloud = next.cloud !== undefined;
  let unreported: readonly string[] = [];
  return {
    stepNames: isInCloud ? [...stepNames, "grow back"] : stepNames,
    log: "journalctl -u aetherd on its machine",
    recoverDisk: async () => {
      const clusterId = next.identity?.clusterId ?? "";
      const result = await runRecovery(machine, {
        action: "recover",
        node,
        oldClusterId,
        clusterId,
        actor: ownName(shell.env),
        lost,
      });
      return { result, detail: `its old log is kept there in ${result.retired}` };
    },
    openAuthority: () => openClusterAuthority(next, folder, shell),
    takeOver: abandonOtherHosts,
    settle: async (r, { api }, { report }) => {
      unreported = await r.step(() => awaitAgents(r, api, machine));
      // The leader makes the machines by itself from here on.
      if (isInCloud) await clientOf(api).cluster.scale(once({ body: { size: report.inventory?.size ?? 1 } }));
    },
    conclude: async (r, connection, recovered) => {
      const added = isInCloud ? await r.step(() => awaitNewMembers(r, connection)) : [];
      return describeOutcome(decided, recovered, { unreported, added });
    },
  };
}

/** Fails unless this computer has the cluster's secret. */
export async function openClusterAuthority(journal: Journal, folder: ClusterFolder, shell: Shell): Promise<Authority> {
  const secret = await (journal.cloud === undefined ? findSecret : findCloudSecret)(journal, folder, shell);
  return openAuthority(folder.pki, journal.identity?.clusterId ?? "", journal.name, reveal(secret));
}

async function abandonOtherHosts({ shell, folder, decided: { next, others } }: Recovering): Promise<void> {
  if (next.hosts === undefined) return;
  const hosts = openHosts(next.hosts, folder, shell);
  for (const record of await onHosts(() => hosts.records()))
    if (!isAgentInstallation(record) && others.includes(nodeOf(record))) await hosts.abandon(record);
}

/**
 * Nothing is placed until every agent has reported. Agents whose machines are deleted never will, so the wait is ended for them. Resolves
 * with the agents that the cluster still waits for when the time is over.
 */
async function awaitAgents(r: Recovering, api: Api, survivor: MemberMachine): Promise<Did<readonly string[]>> {
  const deleted = await findDeletedAgents(r, api, survivor);
  const until = performance.now() + r.withinMs;
  const unreported = await waitFor(
    { what: "the agents have reported", withinMs: Infinity, everyMs: 500, inform: r.inform },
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
  const detail = unreported.length === 0 ? "all that are left have reported" : `no report from ${someNames(unreported)}`;
  return { result: unreported, detail };
}

async function findDeletedAgents(
  { shell, folder, decided }: Recovering,
  api: Api,
  survivor: MemberMachine,
): Promise<readonly string[]> {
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
  { call, shell, folder, decided, inform }: Recovering,
  connection: Connection,
): Promise<Did<readonly string[]>> {
  // The journal learns the new names first, because `cluster destroy` expects as many machines as the journal has nodes.
  const journal = await refreshJournal({ shell, folder, connection }, decided.next);
  const added = (journal.identity?.nodes ?? []).map(({ name }) => name).filter((name) => name !== decided.node);
  for (const name of added) await awaitAdded({ connection, withinMs: call.duration("timeout") ?? machineMs, inform }, name);
  await refreshJournal({ shell, folder, connection }, journal);
  return { result: added, detail: added.length === 0 ? "it had one member" : `added ${added.join(", ")}` };
}

function describeOutcome(
  { node, next, lost = [] }: RecoverJournal,
  { report }: FinishedRecovery,
  outcome: { readonly unreported: readonly string[]; readonly added: readonly string[] },
): Shown {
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
  return { fields: { ...outcome, kept: [], retiredVolumes: null, lost, lostVolumes }, text: lines.join("\n") };
}
