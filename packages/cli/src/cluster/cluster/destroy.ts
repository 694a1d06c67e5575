import { findBackupBucket } from "@aether/core/internal/config/backup-bucket";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import { readClusterFile } from "../provision/cluster-plan.ts";
import { journalOwnerId, readJournal, writeJournal, type Journal } from "../../base/home/journal.ts";
import type { Doom, Doomed } from "../cloud/cloud-destroy.ts";
import { resolveContext } from "../../base/context/connection.ts";
import { forgetCluster } from "../../base/context/contexts.ts";
import { clusterFolder, type ClusterFolder } from "../../base/home/home.ts";
import { keepSecretForBackups } from "../../base/pki/outliving-secret.ts";
import { counted } from "../../base/terminal/counted.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { localAgentProvider, localProvider, withClusterLock } from "../../base/provider/local-cluster.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { countDoomedAgents } from "./destroy-agents.ts";
import { closeAudit } from "./destroy-audit.ts";
import { doomedBalancers } from "./destroy-balancers.ts";
import { doomedChanges } from "./destroy-lost-changes.ts";
import { confirmDestruction, findDoomedVolumes, formatDoomedVolumes, showDoomedVolumes } from "../provision/doomed-volumes.ts";
import { createdResourcesIn } from "@aether/core/internal/config/created-resources";
import { readIfThere } from "@aether/system/internal/durable-file";
import { resourceText } from "../cloud/resource-text.ts";
import { syncJournal } from "../journal/sync.ts";
import { refuseMounts } from "@aether/system/internal/mounts";

/** `aether cluster destroy [NAME]`. Interrupted, it is finished by running it again: the journal goes last. */
export const run: Run = async (call, shell) => {
  const file = call.text("config");
  const plan = file === undefined ? null : (await readClusterFile(file, shell)).result;
  const name = call.args["name"] ?? plan?.name ?? (await resolveContext(call, shell)).cluster.name;
  if (!/^[a-z0-9][a-z0-9-]{0,62}$/.test(name)) throw new Failure(exit.usage, `${JSON.stringify(name)} is no cluster's name`, "");
  if (plan !== null && plan.name !== name) throw usage(`${file} is the file of ${plan.name}, not of ${name}`, "");
  const isSilent = (await syncJournal(shell, name, { isDryRun: call.switched("dry-run") })) === "silent";
  const journalFile = clusterFolder(shell.home, name).journal;
  const journalText = await readIfThere(journalFile);
  // The bootstrap's record of what it has made. It is null when the file is missing or damaged, and `journalText` tells which.
  const journal = await readJournalUnlessDamaged(journalFile);
  const folder = clusterFolder(shell.home, name, journal?.settings.dataDir ?? null);
  const agents = Math.max(journal?.agents ?? 0, await countDoomedAgents(shell, name, journal));
  const { remote, path } = journal?.settings.backup ?? {};
  if ((remote ?? path ?? findBackupBucket(name, journal?.configuration)) !== null)
    shell.err(await doomedChanges(shell.home, name));
  // Once the journal has the cluster's identity, hosts may have been installed by its settings. Before that the cluster file is newer.
  const hosts = (journal?.identity == null ? (plan ?? journal) : journal)?.hosts;
  if (hosts !== undefined) {
    if (isSilent) shell.err("note: no member answers, so hosts that another computer has added may be missed\n");
    const backups = (cleaned: readonly string[]) => backupsLeftOnHosts((journal ?? plan)?.settings, cleaned);
    const { destroyOnHosts } = await import("../hosts/destroy.ts");
    return destroyOnHosts(call, shell, {
      name,
      settings: hosts,
      journal,
      backups,
      closeAudit: () => closeAudit(shell, name, journal),
    });
  }
  const atMost = call.integer("at-most");
  const settings = journal?.cloud ?? plan?.cloud ?? null;
  if (settings !== null) {
    const nodes = journal?.identity?.nodes.length ?? plan?.size ?? 0;
    const clusterId = journalOwnerId(journal);
    const ours: Ours = { folder, journal, isHere: journalText !== null };
    const entranceBalancers = await doomedBalancers(shell.home, name);
    return destroyInCloud(
      call,
      shell,
      {
        name,
        settings,
        clusterId,
        expected: atMost ?? nodes + agents,
        entranceBalancers,
        created: createdResourcesIn(journal?.configuration),
      },
      ours,
    );
  }
  if (journalText === null) {
    await forgetCluster(shell.home, name);
    const hint =
      "aether context list shows what there is; for one on machines give its file, which aether cluster export prints: --config FILE";
    throw new Failure(exit.notFound, `there is no cluster ${name} in ${shell.home}`, hint);
  }
  if (journal === null && plan === null && (await hasNoLocalInstances(name, folder))) {
    const message = `the journal of ${name} cannot be read, and this computer has no instance of it`;
    throw new Failure(
      exit.rejected,
      message,
      "if it is in a cloud, give its file: --config FILE; else remove its folder by hand",
    );
  }
  return destroyLocal(call, shell, name, { folder, journal, isHere: true });
};

/** What this computer has of the cluster. */
interface Ours {
  readonly folder: ClusterFolder;
  readonly journal: Journal | null;
  /** Whether this computer has a journal of it, even a damaged one. */
  readonly isHere: boolean;
}

/** A damaged journal of a cluster in a cloud must not be taken for a local one's: its machines would go on costing money. */
const hasNoLocalInstances = async (name: string, folder: ClusterFolder): Promise<boolean> =>
  (await provider(localProvider(name, folder).compute.list(clusterLabels(name)))).length === 0;

async function destroyLocal(call: Invocation, shell: Shell, name: string, { folder, journal }: Ours): Promise<number> {
  const there = await provider(localProvider(name, folder).compute.list(clusterLabels(name)));
  const agents = await provider(localAgentProvider(name, folder).compute.list(clusterLabels(name)));
  const names = [...new Set([...there, ...agents].map((instance) => instance.name))];
  const erased = { instanceCount: names.length, erasedPath: `${folder.root}/`, erasesShared: true } as const;
  const volumes = await findDoomedVolumes(shell.home, { name, journal, ...erased });
  if (call.switched("dry-run")) {
    const text = `${formatDoomedVolumes(volumes)}would end ${names.join(", ") || "no instance"} of ${name}`;
    printResult(call, shell, { name, dryRun: true, instances: names, ...showDoomedVolumes(volumes) }, text);
    return exit.done;
  }
  await refuseMounts(folder.root).catch((error: Error) => {
    throw new Failure(exit.rejected, error.message, "nothing was removed");
  });
  const what = `this ends ${counted(names.length, "instance")} of cluster ${name} and removes the data and the cluster's keys`;
  await confirmDestruction(call, shell, { name, what, volumes });
  await closeAudit(shell, name, journal);
  const kept = await keepSecretForBackups(shell, folder);
  const progress = follow(shell);
  await withClusterLock(folder, "cluster destroy", async () => {
    if (journal !== null) await writeJournal(folder.journal, { ...journal, state: "destroying" });
    await deleteInstances(name, folder, (line) => progress.inform(line));
    await forgetCluster(shell.home, name);
  });
  await rm(folder.root, { recursive: true, force: true, maxRetries: 3 });
  progress.end();
  const words = `${name} is destroyed: ${counted(names.length, "instance")}, their data and the cluster's keys are gone`;
  const left = await backupsLeft(journal, names);
  printResult(call, shell, { name, deleted: names, left, ...kept }, `${words}${leftText(left)}`);
  return exit.done;
}

async function destroyInCloud(
  call: Invocation,
  shell: Shell,
  doomed: Doomed,
  { folder, journal, isHere }: Ours,
): Promise<number> {
  const { balancersOf, destroyCloud, planDestruction } = await import("../cloud/cloud-destroy.ts");
  const { name } = doomed;
  const doom = await planDestruction(doomed, shell);
  const names = doom.instances.map((instance) => instance.name);
  const { resources = [] } = doom;
  const besides = resources.map((resource) => `, the ${resourceText(resource)}`).join("");
  // A resource with the cluster's labels proves that these are the credentials of its account.
  const isAccountProven = names.length + resources.length > 0;
  if (!isAccountProven && call.integer("at-most") === undefined) refuseUnseen(journal, doomed.settings.provider);
  const volumes = await findDoomedVolumes(shell.home, { name, journal, instanceCount: names.length, erasedPath: "/" });
  if (call.switched("dry-run")) {
    const shown = { name, provider: doomed.settings.provider, dryRun: true, ...shownDoom(doom), ...showDoomedVolumes(volumes) };
    const text = doomText(name, doomed.settings.provider, doom, balancersOf(doomed));
    printResult(call, shell, shown, formatDoomedVolumes(volumes) + text);
    return exit.done;
  }
  const instances = counted(names.length, "instance");
  const what = `this deletes ${instances} of cluster ${name} at ${doomed.settings.provider}${besides}, with all data and keys`;
  await confirmDestruction(call, shell, { name, what, volumes });
  await closeAudit(shell, name, journal);
  const kept = await keepSecretForBackups(shell, folder);
  const progress = follow(shell);
  const act = async (): Promise<void> => {
    if (journal !== null) await writeJournal(folder.journal, { ...journal, state: "destroying" });
    await destroyCloud(doomed, shell, (line) => progress.inform(line));
    await forgetCluster(shell.home, name);
  };
  await (isHere ? withClusterLock(folder, "cluster destroy", act) : act());
  await rm(folder.root, { recursive: true, force: true, maxRetries: 3 });
  progress.end();
  const words = `${name} is destroyed: ${instances} at ${doomed.settings.provider}${besides}, and the cluster's keys are gone`;
  const left = await backupsLeft(journal, []);
  printResult(
    call,
    shell,
    { name, deleted: names, resources: shownDoom(doom).resources, left, ...kept },
    `${words}${leftText(left)}`,
  );
  return exit.done;
}

/**
 * Where the cluster's settings can still be read: its backups outside of its folders, which nothing but a person removes. `nodes`: those that
 * were on this computer.
 */
async function backupsLeft(journal: Journal | null, nodes: readonly string[]): Promise<readonly string[]> {
  const { path = null, remote = null } = journal?.settings.backup ?? {};
  const folders = path === null ? [] : await readdir(path).catch(() => []);
  const ours = folders.filter((name) => nodes.some((node) => name === `${node}.git` || name.startsWith(`${node}.git.aside-`)));
  return [...ours.toSorted().map((name) => join(path ?? "", name)), ...(remote === null ? [] : [remote])];
}

function backupsLeftOnHosts(settings: Journal["settings"] | undefined, cleaned: readonly string[]) {
  const { path = null, remote = null } = settings?.backup ?? {};
  // A backup folder below /var/lib/aether is removed with the installation. Any other stays.
  const isOutside = path !== null && !`${path}/`.startsWith("/var/lib/aether/");
  const left = [...(isOutside ? cleaned.map((host) => `${path} on ${host}`) : []), ...(remote === null ? [] : [remote])];
  return { left, text: leftText(left) };
}

const leftText = (left: readonly string[]): string =>
  left.length === 0
    ? ""
    : `\nits backups stay, with all settings in them:\n${left.map((place) => `  ${printable(place)}`).join("\n")}\n` +
      "a cluster from them needs this one's name and cluster secret, or it cannot read their secrets, the passwords of volumes' backups among them";

/**
 * For a vendor that lists no instance: refuses if the journal has some, unless an earlier run has begun to delete them. With credentials of
 * another account, or for another region, nothing is seen and everything goes on costing money.
 */
function refuseUnseen(journal: Journal | null, cloud: string): void {
  const made = (journal?.identity?.nodes ?? []).filter((node) => node.machine?.instance != null);
  if (journal === null || journal.state === "destroying" || made.length === 0) return;
  throw new Failure(
    exit.rejected,
    `${cloud} shows no instance of ${journal.name}, and its journal has ${made.length} of them`,
    "are these the credentials that it was made with? When they are gone indeed: --at-most 0",
  );
}

const shownDoom = ({ instances, certificates, resources = [], loadBalancer }: Doom) => ({
  instances: instances.map(({ name, id, rawState, zone }) => ({ name, id, state: rawState, zone: zone ?? null })),
  certificates: certificates.map(({ name, ref }) => ({ name, ref })),
  resources: resources.map(({ kind, name, ref }) => ({ kind, name, ref })),
  loadBalancer,
});

function doomText(
  name: string,
  cloud: string,
  { instances, certificates, resources = [] }: Doom,
  balancers: readonly string[],
): string {
  const lines = [
    ...instances.map((instance) => `  instance ${instance.name} (${instance.id}, ${instance.rawState})`),
    ...certificates.map((certificate) => `  certificate ${certificate.name} (${certificate.ref})`),
    ...resources.map((resource) => `  ${resourceText(resource)}`),
    ...balancers.map((balancer) => `  the nodes' places in load balancer ${balancer}, which stays`),
  ];
  return lines.length === 0 ? `${name} has nothing at ${cloud}` : `would delete at ${cloud}:\n${lines.join("\n")}`;
}

/** A damaged journal must not keep anyone from cleaning up: the instances are found by their labels. */
async function readJournalUnlessDamaged(path: string): Promise<Journal | null> {
  try {
    return await readJournal(path);
  } catch (error) {
    if (error instanceof Failure) return null;
    throw error;
  }
}

/** Deletes a local cluster's agents, and then its members. */
export async function deleteInstances(name: string, folder: ClusterFolder, report: (line: string) => void): Promise<void> {
  await deleteAll(name, localAgentProvider(name, folder), (line) => report(`agents: ${line}`));
  await deleteAll(name, localProvider(name, folder), report);
}

/** Until two looks in a row find nothing. */
async function deleteAll(name: string, cloud: CloudProvider, report: (line: string) => void): Promise<void> {
  for (let empty = 0; empty < 2;) {
    const instances = await provider(cloud.compute.list(clusterLabels(name)));
    empty = instances.length === 0 ? empty + 1 : 0;
    if (instances.length > 0) report(`ending ${instances.map((instance) => instance.name).join(", ")}`);
    await Promise.all(instances.map((instance) => provider(cloud.compute.delete(instance.id))));
  }
}
