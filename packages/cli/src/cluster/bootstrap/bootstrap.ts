/** `aether cluster bootstrap`: twelve steps, and two more from a backup, each of which finds out what is already there before it acts. */
import { existsSync } from "node:fs";
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import { askForUnreadable } from "../../workloads/secret/unreadable.ts";
import { renderLooseEnds } from "../../base/repository/not-restored.ts";
import { counted } from "../../base/terminal/counted.ts";
import { parsePlace, type BackupPlace } from "../../base/repository/place.ts";
import type { Run } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { machineFault } from "../../base/terminal/machine-fault.ts";
import { clusterFolder, type ClusterFolder } from "../../base/home/home.ts";
import { refuseHalfRecovered } from "../../base/home/recover-journal.ts";
import { noteInheritedAgents } from "../node/inherited-agents.ts";
import { limitAdminSources, takeAdminSources } from "./admin-sources.ts";
import { clusterFileHere } from "./init.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import { providerFor } from "../../base/provider/provider-call.ts";
import {
  isLocalPlan,
  planToBootstrap,
  readClusterFile,
  refuseEvenSize,
  resolveSecret,
  type ClusterPlan,
} from "../provision/cluster-plan.ts";
import { discoverPeers, formConsensus, awaitLeader, initialiseStore } from "../provision/form.ts";
import { adoptProtections, restoreAtLeader, verifyBackup, finishRestore, type BackupOptions } from "./from-backup.ts";
import { createIdentity, refuseImported } from "../provision/identity.ts";
import { readJournal, type Journal } from "../../base/home/journal.ts";
import { machinesOf } from "../machines/machines-of.ts";
import { findExistingCluster, preflight } from "../provision/provision.ts";
import { Steps, type Bootstrap, type Did } from "../provision/steps.ts";
import { verifyReadiness, type ReadyCluster } from "./verify.ts";
import { provideRepositorySecrets } from "../../workloads/secret/provide.ts";
import { tryRepository } from "../../storage/backup/try-repository.ts";
import { syncJournal } from "../journal/sync.ts";

const localWaitMs = 60_000;
/** A machine takes a minute or two until it runs, and as long to install what it needs. */
const cloudWaitMs = 600_000;

/** Exit code 0 when the cluster is ready, whether it was made now, finished now or found. */
export const run: Run = async (call, shell) => {
  if (call.args["file"] !== undefined && call.text("config") !== undefined)
    throw usage("FILE is given twice, once with --config", "see: aether cluster bootstrap --help");
  const file = call.args["file"] ?? call.text("config");
  if (call.switched("dry-run")) return (await import("./dry-run.ts")).dryRun(file, call, shell);
  const from = call.text("from-backup");
  const asked: Asked = {
    file: file ?? (await clusterFileHere(shell)),
    from: from === undefined ? null : parsePlace(from),
    waitMs: call.duration("timeout") ?? null,
    rollback: call.switched("rollback"),
    ignored: call.texts("ignore-check"),
    withoutSecrets: call.switched("without-secrets"),
  };
  const steps = new Steps(shell, asked.from !== null);
  const onInterrupt = (): void => {
    steps.interrupted();
    process.exit(exit.interrupted);
  };
  process.once("SIGINT", onInterrupt).once("SIGTERM", onInterrupt);
  try {
    const ready = await bootstrapCluster(asked, shell, steps);
    for (const warning of steps.warnings) shell.err(`warning: ${warning}\n`);
    const restore = asked.from === null ? undefined : steps.journal.fromBackup;
    const left = restore && (await finishRestore(shell, ready.name, restore, call.duration("timeout")));
    const text = readyText(ready, asked.from !== null) + renderLooseEnds(left?.notBack ?? []);
    shell.out(call.output === "json" ? `${JSON.stringify({ ...ready, ...left })}\n` : text);
    shell.err(steps.hostSummary);
    shell.err(secretNote(shell, steps.journal));
    if (asked.from !== null) await noteInheritedAgents(shell, ready.name);
    return exit.done;
  } finally {
    process.off("SIGINT", onInterrupt).off("SIGTERM", onInterrupt);
  }
};

/** What a cluster is made of. */
export interface Asked extends BackupOptions {
  /** The path of the cluster's file. */
  readonly file: string;
  /** Null for an empty cluster. */
  readonly from: BackupPlace | null;
  /** False restores only the rows of the backup's artifacts. */
  readonly withArtifacts?: boolean;
  /** The longest wait in one step; null: a minute, and ten in a cloud. */
  readonly waitMs: number | null;
  /** Deletes, when it fails, the machines that it made. */
  readonly rollback: boolean;
  /** The names of the preflight checks whose failure does not stop the bootstrap. */
  readonly ignored?: readonly string[];
  /** The file's `[volume_backup]` comes from a backup, and could name any secret of this computer. So the cluster is given none. */
  readonly isPolicyFromBackup?: boolean;
  /** The configuration in the backup, if the caller has read it. The preflight then checks only for what the cluster will have. */
  readonly restored?: unknown;
}

/** All steps. Throws a Failure that says what exists by then and how to go on. Signals are left to the caller. */
export async function bootstrapCluster(asked: Asked, shell: Shell, steps: Steps): Promise<ReadyCluster> {
  try {
    const plan = await steps.run("validate configuration", () => readClusterFile(asked.file, shell));
    refuseEvenSize(plan, await readJournal(clusterFolder(shell.home, plan.name).journal));
    if (asked.rollback && isLocalPlan(plan))
      throw usage("--rollback is for clouds and hosts", `remove a local cluster: aether cluster destroy ${plan.name}`);
    await syncJournal(shell, plan.name);
    const journal = await readJournal(clusterFolder(shell.home, plan.name).journal);
    if (journal === null) await refuseImported(shell.home, plan.name);
    // The members' data stays where it is, whatever the file says by now.
    const folder = clusterFolder(shell.home, plan.name, (journal ?? plan).settings.dataDir);
    const ready = await withClusterLock(folder, "cluster bootstrap", () => bootstrap(asked, shell, steps, plan, folder));
    if (plan.hosts !== undefined) await syncJournal(shell, plan.name);
    return ready;
  } catch (error) {
    const failure = error instanceof Failure ? error : machineFault(error);
    throw failure === null ? error : await steps.explain(failure);
  }
}

async function bootstrap(
  asked: Asked,
  shell: Shell,
  steps: Steps,
  written: ClusterPlan,
  folder: ClusterFolder,
): Promise<ReadyCluster> {
  await refuseHalfRecovered(folder, written.name);
  const journal = await readJournal(folder.journal);
  const file =
    written.cloud === null
      ? written
      : await (await import("../cloud/default-zones.ts")).withDefaultZones(written, journal, shell, asked.from !== null);
  const wanted = planToBootstrap(file, journal, asked.restored);
  await steps.open(wanted, folder);
  const plan = planInForce(wanted, steps.journal);
  await takeAdminSources(steps, plan);
  const needsOldSecret = asked.from !== null && asked.withoutSecrets !== true && steps.journal.identity === null;
  const secret = await steps.run("resolve secrets", () => resolveSecret(plan, folder, shell, needsOldSecret));
  const cloud = await steps.run("preflight", () => runPreflight(asked, shell, steps, plan, folder));
  const { provisioner } = await machinesOf(plan);
  const waitMs = asked.waitMs ?? (isLocalPlan(plan) ? localWaitMs : cloudWaitMs);
  const b: Bootstrap = { shell, steps, plan, folder, provider: cloud, provisioner, secret, waitMs };
  try {
    const ready = await build(b, asked, file);
    // The plans are two objects only for a cluster that was ready before this run. Only then can the file differ from the cluster.
    return plan === wanted ? ready : { ...ready, ...(await warnOfDifferences(ready, file, b)) };
  } catch (error) {
    if (asked.rollback) await provisioner.rollBack?.(b);
    throw error;
  }
}

/** A cluster that is ready is verified with the settings that it has. Later changes of its file are for `aether cluster apply`. */
const planInForce = (file: ClusterPlan, { state, settings, configuration, cloud, hosts }: Journal): ClusterPlan =>
  state === "ready" ? { ...file, settings, configuration, cloud: cloud ?? null, hosts } : file;

/** Warns of the keys whose values in the running cluster differ from the file, and returns them. */
async function warnOfDifferences(
  ready: ReadyCluster,
  file: ClusterPlan,
  { steps, shell }: Bootstrap,
): Promise<Pick<ReadyCluster, "differs">> {
  const { findDifferences, remedyFor } = await import("../apply/find-differences.ts");
  const differs = (await findDifferences(file, steps.journal, shell)).map(({ key }) => key);
  if (differs.length === 0) return {};
  const words = `${ready.name} runs with other values than ${file.file} has of ${differs.join(", ")}, and keeps them`;
  steps.warn(`${words}; ${remedyFor(differs, file)}`);
  return { differs };
}

/** Checks the place where the nodes will run: this computer, or the hosts or the cloud that the plan names. */
async function runPreflight(
  { ignored = [] }: Asked,
  shell: Shell,
  steps: Steps,
  plan: ClusterPlan,
  folder: ClusterFolder,
): Promise<Did<CloudProvider>> {
  const { cloud: settings, hosts } = plan;
  if (hosts !== undefined)
    return (await import("../hosts/hosts-provisioner.ts")).preflightHosts({ plan, steps, folder, shell }, hosts, ignored);
  if (settings === null) return preflight(plan, await providerFor(plan, folder, shell));
  const { preflightCloud } = await import("../cloud/cloud-preflight.ts");
  return preflightCloud({ plan, settings, journal: steps.journal, shell, ignored, warn: (text) => steps.warn(text) });
}

async function build(begun: Bootstrap, { from, withArtifacts, ...options }: Asked, file: ClusterPlan): Promise<ReadyCluster> {
  const { steps, provisioner } = begun;
  await steps.run("look for an existing cluster", () => findExistingCluster(begun, from));
  const backup =
    from === null ? null : await steps.run("verify the backup", () => verifyBackup(begun, from, withArtifacts, options));
  const b = backup === null || options.drill !== undefined ? begun : await adoptProtections(begun, file, backup);
  const decided = await steps.run("create identity", () => createIdentity(b, b.secret));
  await steps.run("provision instances", () => provisioner.provision(b, decided));
  const identity = await steps.run("start nodes", () => provisioner.start(b, decided));
  const peers = await steps.run("discover peers", () => discoverPeers(b, identity));
  try {
    await limitAdminSources(b, identity, peers);
    await steps.run("form consensus", () => formConsensus(b, identity, peers));
    const { node: leader } = await steps.run("elect a leader and reach quorum", () => awaitLeader(b, peers));
    await steps.run("initialise the store", () => initialiseStore(b, identity, peers));
    if (backup !== null) await steps.run("restore the backup", () => restoreAtLeader(b, identity, peers, { leader, backup }));
    if (backup !== null && options.drill === undefined) b.shell.err(await askForUnreadable(peers.api));
    const ready = await steps.run("verify readiness", () => verifyReadiness(b, identity, peers));
    if (options.drill === undefined && options.isPolicyFromBackup !== true)
      await provideRepositorySecrets(peers.api, b.shell, b.plan.configuration);
    // A drill writes nothing to the bucket.
    if (options.drill === undefined)
      b.shell.err(await tryRepository(peers.api, b.plan.configuration, (text) => steps.inform(text)));
    return ready;
  } finally {
    peers.close();
  }
}

/** A cloud cluster outlives this computer. */
function secretNote({ home }: Shell, { name, cloud }: Journal): string {
  const { secret } = clusterFolder(home, name);
  if (cloud === undefined || !existsSync(secret)) return "";
  return `note: the cluster secret is in ${secret}; keep a copy elsewhere: backups, logins and a recovery need it\n`;
}

const readyText = (ready: ReadyCluster, isRestored: boolean): string =>
  `cluster ${ready.name} is ready: ${counted(ready.members.length, "member")}, leader ${ready.leader}\n` +
  (ready.entrances === undefined ? "" : `entrances: ${ready.entrances.join(" ")}\n`) +
  (ready.loadBalancer === undefined ? "" : `load balancer: ${ready.loadBalancer}; point your DNS records at it\n`) +
  `${nextText(isRestored ? undefined : ready.runsWorkloads)}\n`;

/** A cluster that was found or restored may have agents and applications already. */
function nextText(runsWorkloads: boolean | undefined): string {
  if (runsWorkloads === undefined) return "next: aether cluster status · aether app list · aether dashboard";
  return runsWorkloads
    ? "next: aether deploy · aether dashboard; for an example to deploy: aether init"
    : "its members run no workloads; next: aether cluster scale --agents 1 · aether cluster status";
}
