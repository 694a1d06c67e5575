/** `aether cluster bootstrap --dry-run`: what a run would make, to the letter, and what of it bills. Nothing is made or written. */
import type { Invocation } from "../../base/terminal/command.ts";
import { clusterFolder, fileDefault } from "../../base/home/home.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { planToBootstrap, refuseEvenSize, readClusterFile, type ClusterPlan } from "../provision/cluster-plan.ts";
import { readJournal, type Journal } from "../../base/home/journal.ts";
import { refuseOpenSsh } from "./admin-sources.ts";
import { spotWarning } from "@aether/core/internal/config/pool-settings";
import type { CloudPlan } from "../cloud/cloud-plan.ts";

export async function dryRun(file: string | undefined, call: Invocation, shell: Shell): Promise<number> {
  const { result: plan } = await readClusterFile(file ?? fileDefault, shell);
  const { journal: path } = clusterFolder(shell.home, plan.name);
  const journal = await readJournal(path);
  const isFromBackup = call.text("from-backup") !== undefined;
  const { shown, words } =
    journal?.state === "ready" ? await found(plan, journal, shell) : await wouldMake(plan, journal, shell, isFromBackup);
  if (plan.cloud?.spot === true) shell.err(`warning: ${spotWarning.detail}: ${spotWarning.hint}\n`);
  shell.out(call.output === "json" ? `${JSON.stringify(shown)}\n` : words);
  return exit.done;
}

interface Shown {
  readonly shown: object;
  readonly words: string;
}

async function wouldMake(plan: ClusterPlan, journal: Journal | null, shell: Shell, isFromBackup: boolean): Promise<Shown> {
  refuseEvenSize(plan, journal);
  refuseOpenSsh(planToBootstrap(plan, journal).configuration);
  const begun = (journal?.identity ?? null) === null ? "" : `${plan.name} was begun and not finished; a run goes on with it\n`;
  if (plan.cloud !== null) {
    const { planCloud, renderCloudPlan } = await import("../cloud/cloud-plan.ts");
    const file = await (await import("../cloud/default-zones.ts")).withDefaultZones(plan, journal, shell, isFromBackup);
    const shown = await planCloud(file, planToBootstrap(file, journal).cloud ?? plan.cloud, journal, shell);
    return { shown, words: begun + renderCloudPlan(shown) };
  }
  if (plan.hosts !== undefined) {
    const placed = journal?.identity?.nodes ?? (await import("../hosts/placement.ts")).firstNodes(plan.hosts, plan.size);
    const hosts = placed.map(({ name, host, address }) => ({ node: name, host: host?.name, address }));
    const lines = hosts.map(({ node, host, address }) => `would install ${node} on ${host}, for its peers at ${address}\n`);
    const each = "each gets a user, the unit aetherd, /opt/aether, /etc/aether, /var/lib/aether\n";
    return {
      shown: { name: plan.name, provider: "hosts", dryRun: true, exists: journal !== null, hosts },
      words: begun + lines.join("") + each,
    };
  }
  const folder = clusterFolder(shell.home, plan.name).root;
  const nodes = Array.from({ length: plan.size }, (_, at) => `n${at + 1}`);
  const shown = { name: plan.name, provider: "local", dryRun: true, exists: journal !== null, nodes, folder };
  const data = plan.settings.dataDir === null ? "" : `, with their data in ${plan.settings.dataDir}`;
  const words = `would make ${plan.name} on this computer: ${nodes.join(", ")}, in ${folder}${data}; nothing of it bills\n`;
  return { shown, words: begun + words };
}

async function planMachines(plan: ClusterPlan, journal: Journal, shell: Shell): Promise<CloudPlan | null> {
  if (journal.cloud === undefined) return null;
  const { planCloud } = await import("../cloud/cloud-plan.ts");
  return planCloud({ ...plan, settings: journal.settings }, journal.cloud, journal, shell);
}

function describeReady(name: string, nodes: readonly string[], inCloud: CloudPlan | null): string {
  const gone = (inCloud?.machines ?? []).filter(({ exists }) => exists === false).map(({ node }) => node);
  if (gone.length === 0)
    return `${name} exists, with ${counted(nodes.length, "node")} (${nodes.join(", ")}): a run would make nothing and change nothing\n`;
  const state =
    gone.length === nodes.length
      ? "is on record here, but the vendor has none of its machines"
      : `exists, but the vendor has no machine of ${gone.join(", ")}`;
  return `${name} ${state}: a run would make none; for the next step, see: aether cluster status\n`;
}

/** A bootstrap of a cluster that is ready makes nothing. Differences from its file are only shown, with the command that applies them. */
async function found(plan: ClusterPlan, journal: Journal, shell: Shell): Promise<Shown> {
  const { findDifferences, remedyFor } = await import("../apply/find-differences.ts");
  const { differenceTable } = await import("../apply/difference.ts");
  const differences = await findDifferences(plan, journal, shell);
  const nodes = (journal.identity?.nodes ?? []).map(({ name }) => name);
  const folder = clusterFolder(shell.home, plan.name).root;
  const differs = differences.map(({ key }) => key);
  const made = { name: plan.name, provider: journal.provider, dryRun: true, nodes, folder };
  const inCloud = await planMachines(plan, journal, shell);
  const shown = { ...(inCloud ?? made), exists: true, differs };
  const there = describeReady(plan.name, nodes, inCloud);
  if (differs.length === 0) return { shown, words: there };
  const hint = `${remedyFor(differs, plan)}\n`;
  return { shown, words: `${there}${differenceTable(differences)}${hint}` };
}
