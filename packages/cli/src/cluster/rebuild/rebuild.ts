/**
 * `aether cluster rebuild FILE`: a bootstrap from the backup, then the restore of the volumes, the wait for visitors, and the first push.
 * Each part finds out what an earlier run has done. The cluster file that this command writes stays until all serves,
 * and so marks a rebuild as unfinished.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { volumeBackupIn } from "@aether/core/internal/config/volume-backup-section";
import type { LooseEnd } from "@aether/core/internal/maintenance/restore/ongoing-work";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { connectContext } from "../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../base/context/contexts.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";
import { awaitServing } from "../../base/placement/await-serving.ts";
import { shortCommit } from "../../base/repository/commit-text.ts";
import { renderLooseEnds } from "../../base/repository/not-restored.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { askForSuspendedSources } from "../../sources/git/after-restore.ts";
import { describeServing, isAllBack, requireAllBack } from "../../storage/recovery/bring-back.ts";
import { restoreLostVolumes } from "../../storage/recovery/restore-lost.ts";
import type { Session } from "../../storage/backup/api.ts";
import { bootstrapCluster } from "../bootstrap/bootstrap.ts";
import { releaseLaterVolumes } from "../bootstrap/later-volumes.ts";
import { noteInheritedAgents } from "../node/inherited-agents.ts";
import { Steps } from "../provision/steps.ts";
import type { Recovery } from "../recovery-file/format.ts";
import { choosePlace, fetchBackedUpCluster, readRecoveryFile, remoteOf, type BackedUpCluster } from "../recovery-file/read.ts";
import { chooseSections, renderWithSecrets, saveSecrets, type Sections } from "./new-file.ts";
import { findLivingMembers, isResumable, refuseLivingCluster, setOldFolderAside } from "./old-cluster.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import { checkRemote, fetchNewest, firstSeenFile, ignoreLaterBackups, keepFirstSeen, type Origin } from "./unreached-cluster.ts";
import { resumeRestoredRules } from "./trust-rules.ts";
import { planInheritance, type InheritancePlan } from "./inheritance-plan.ts";

/** New hosts have yet to fetch every image. */
const servingMs = 600_000;
const pushMs = 600_000;

const pointNames: LooseEnd = { what: "the addresses: point your DNS names at the new entrances", command: "aether ingress list" };
const appendByHand: LooseEnd = {
  what: "the remote takes no backup of the new cluster yet",
  command: "aether backup push --append",
};

export const run: Run = async (call, shell) => {
  const recovery = await readRecoveryFile(call.arg("file"), shell);
  const { name } = recovery;
  const from = choosePlace(recovery, call.text("from-backup"));
  const old = await fetchBackedUpCluster(recovery, from, shell);
  const sections = await chooseSections(old.row, call, shell);
  if (call.switched("dry-run")) {
    const inheritance = await planInheritance(old, sections, shell);
    const plan = { name, dryRun: true, commit: old.commit, at: old.at, provider: sections.cloud.provider, ...inheritance.fields };
    printResult(call, shell, plan, `${formatPlan(old, sections, inheritance)}\nnothing was changed`);
    return exit.done;
  }
  const newest = call.text("from-backup") === undefined ? old : await fetchNewest(recovery, shell);
  const { file, deleted } = await beginOrResume({ call, shell }, recovery, old, sections);
  const firstSeen = await keepFirstSeen(firstSeenFile(shell.home, name), newest);

  const steps = new Steps(shell, true);
  const asked = { file, from, waitMs: call.duration("timeout") ?? null, rollback: false, ignored: call.texts("ignore-check") };
  const isOnOldHosts = sections.hosts !== undefined && call.texts("host").length === 0 && call.text("cluster-file") === undefined;
  const isPolicyFromBackup = volumeBackupIn(old.row.configuration) !== undefined;
  const ofBackup = { isPolicyFromBackup, restored: old.row.configuration, withoutSecrets: call.switched("without-secrets") };
  await bootstrapCluster({ ...asked, ...ofBackup, remote: remoteOf(recovery) }, shell, steps).catch((error: unknown) => {
    throw isOnOldHosts && error instanceof Failure ? suggestNewHosts(error) : error;
  });
  for (const warning of steps.warnings) shell.err(`warning: ${warning}\n`);
  shell.err(steps.hostSummary);
  await noteInheritedAgents(shell, name);

  const connection = await connectContext(chooseContext(await readContexts(shell.home), name, undefined));
  const session = { api: connection.api, context: connection.context, call, shell };
  await restoreApplications(session, steps, { recovery, old, newest, firstSeen, deleted }).finally(() => connection.close());
  await rm(file);
  await rm(firstSeenFile(shell.home, name), { force: true });
  return exit.done;
};

function suggestNewHosts({ code, message, hint, reason }: Failure): Failure {
  const advice = "these are the old cluster's hosts; for new ones, add --host USER@ADDRESS for each";
  return new Failure(code, message, `${advice}\n      ${hint}`, reason);
}

function formatPlan(
  { row, commit, at }: BackedUpCluster,
  { cluster, cloud, hosts }: Sections,
  { lines }: InheritancePlan,
): string {
  const place = hosts?.map(({ address }) => address).join(", ") ?? `provider ${cloud.provider}`;
  return (
    `this makes ${row.name} again with ${counted(cluster.size ?? 3, "member")} on ${place}, ` +
    `from commit ${shortCommit(commit)} of ${momentText(at)}, and restores its volumes` +
    lines.map((line) => `\n  ${line}`).join("")
  );
}

/** `file` is the path of the new cluster's file. */
async function beginOrResume(
  { call, shell }: { readonly call: Invocation; readonly shell: Shell },
  recovery: Recovery,
  old: BackedUpCluster,
  sections: Sections,
): Promise<{ readonly file: string; readonly deleted: Origin["deleted"] }> {
  const folder = clusterFolder(shell.home, recovery.name);
  const file = join(folder.root, "rebuild.toml");
  const text = await renderWithSecrets(sections, recovery);
  const begun = await readIfThere(file);
  const living = await findLivingMembers(recovery, old.addresses, shell.home);
  let deleted: Origin["deleted"];
  if (begun !== null && isResumable(recovery.name, await readJournal(folder.journal), begun === text, living)) {
    await confirm(shell, `this goes on with the unfinished rebuild of ${recovery.name}`, call.switched("yes"));
  } else {
    refuseLivingCluster(recovery.name, living);
    const inheritance = await planInheritance(old, sections, shell);
    if (inheritance.refusal !== undefined) throw inheritance.refusal;
    deleted = inheritance.deleted;
    shell.err(`${formatPlan(old, sections, inheritance)}\n`);
    await confirm(shell, `this rebuilds ${recovery.name}, whose old machines must stay off`, call.switched("yes"));
    await setOldFolderAside(recovery.name, shell);
  }
  await saveSecrets(recovery, shell.home);
  await writeDurably(file, text, 0o600);
  return { file, deleted };
}

async function restoreApplications(session: Session, { journal }: Steps, origin: Origin): Promise<void> {
  const { api, call, shell } = session;
  const { laterVolumes = [], at = 0, notBack: leftBehind = [] } = journal.fromBackup ?? {};
  const labelled = await restoreLabels(api, origin.old);
  const done = ["volume", "app restore", "alert receiver resume", ...labelled.map((node) => `node label ${node}`)];
  const next = leftBehind.filter(({ command }) => !done.some((words) => command.startsWith(`aether ${words} `)));
  // The agents in this list may be what the restores wait for.
  shell.err(renderLooseEnds(next));
  await awaitAgents(api);
  await releaseLaterVolumes(api, laterVolumes, at);
  const { volumes, notBack } = await restoreLostVolumes(session);
  await ignoreLaterBackups(session, origin, volumes);
  const ending = await awaitServing(api, shell, { withinMs: call.duration("timeout") ?? servingMs });
  const { down } = ending;
  const remote = await checkRemote(session, origin, journal.fromBackup?.commit);
  await resumeReceivers(api);
  // A chosen backup may have a rule that was removed since.
  if (call.text("from-backup") === undefined) shell.err(await resumeRestoredRules(api));
  shell.err(await askForSuspendedSources(api));
  // While something is missing, the old cluster's last commit stays the newest, so that another attempt begins from it too.
  const isPushed = remote === "checked" && isAllBack(notBack, down) && (await continueBackups(session));
  const lastSteps = isPushed ? [pointNames] : [pointNames, appendByHand];

  // An interrupted run may have restored them all.
  const restored =
    volumes.length === 0 ? "no volume is left to restore" : `${counted(volumes.length - notBack.length, "volume")} restored`;
  const lines = [
    `${journal.name} is rebuilt: ${restored}${describeServing(ending)}`,
    ...lastSteps.map(({ what, command }) => `next: ${what}\n  ${command}`),
  ];
  printResult(
    call,
    shell,
    { name: journal.name, dryRun: false, volumes, notBack, down, next: [...lastSteps, ...next] },
    lines.join("\n"),
  );
  requireAllBack(notBack, down);
}

/** The old cluster's commits stay at the remote. A failure only warns, because the rebuild may have used a copy of a remote that is lost too. */
async function continueBackups({ api, call, shell }: Session): Promise<boolean> {
  const timeoutMs = call.duration("timeout") ?? pushMs;
  shell.err("pushing the first backup of the new cluster\n");
  try {
    await clientOf(api).backups.trigger({ body: {}, timeoutMs });
    await clientOf(api).backups.push({ body: { append: true }, timeoutMs });
    return true;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    shell.err(`warning: ${printable(error.message)}\n`);
    return false;
  }
}

/**
 * Workloads are placed by the labels, pool and class of their nodes, so each member gets those of its namesake. What the new member has of its
 * own stays. Limits of capacity were about the old hardware. Returns the names of these members.
 */
async function restoreLabels(api: Api, { profiles }: BackedUpCluster): Promise<readonly string[]> {
  const labelled: string[] = [];
  for (const { name, agent } of await readActiveAgents(api)) {
    const old = profiles.get(name);
    if (old === undefined || agent === undefined) continue;
    const body = {
      labels: { ...old.labels, ...agent.labels },
      ...(agent.pool === "default" && { pool: old.pool }),
      ...(agent.class === "default" && { class: old.class }),
    };
    await clientOf(api).agents.label(name, once({ body }));
    labelled.push(name);
  }
  return labelled;
}

/** No job runs until every agent of the backup has reported, or a person has given it up. */
async function awaitAgents(api: Api): Promise<void> {
  const hint =
    "if the old agents are lost too: aether agent abandon; if there are none: aether cluster scale --agents N; then run this again";
  await waitFor({ what: "all agents have reported", withinMs: 30_000, everyMs: 500, hint }, async () =>
    (await clientOf(api).generation.get()).settled ? { ready: null } : { waiting: "an agent is missing" },
  );
}

/** A restore pauses them, in case that the old cluster still sends. */
async function resumeReceivers(api: Api): Promise<void> {
  const { receivers } = await clientOf(api).receivers.list();
  for (const { name, state } of receivers) if (state === "restored") await clientOf(api).receivers.resume(name, once());
}
