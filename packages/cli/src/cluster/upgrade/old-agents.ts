/** Agents of 0.5.0 and older take no order to upgrade. The command gives them a newer installation where it can reach them. */
import { createReadStream } from "node:fs";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import type { Instance } from "@aether/cloud/internal/contract/provider";
import { nodeOf } from "@aether/cloud/internal/hosts/installations";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { compareVersions } from "@aether/core/internal/cluster/upgrade/versions";
import { toHost, type Host } from "@aether/core/internal/config/hosts-settings";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { levelSupports } from "@aether/core/internal/kernel/features";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { clientOf } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { allItems } from "../../base/context/list-items.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";
import { orNull } from "../../base/placement/read.ts";
import { onHosts, openHosts, ownLogins } from "../../base/provider/hosts-access.ts";
import { localAgentProvider, requireJournal, withClusterLock } from "../../base/provider/local-cluster.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { machinesRoute } from "../../metal/machine/api.ts";
import { version as ownVersion } from "../../version.ts";
import { leave, type AgentNode, type LeftAgent } from "./agent-plan.ts";
import type { Bundle } from "./bundles.ts";
import {
  confirmScript,
  inspectScript,
  preamble,
  restoreScript,
  returnSeconds,
  stageScript,
  trialScript,
} from "./old-agent-scripts.ts";
import { bundleFor } from "./route.ts";

export interface OldAgentWork {
  readonly shell: Pick<Shell, "home" | "env">;
  readonly connection: Connection;
  readonly report: (text: string) => void;
  readonly version: string;
  readonly bundles: readonly Bundle[];
  /** --login: the user for ssh on machines that the leader made or installed. */
  readonly user: string | undefined;
}

export interface Reinstallation {
  readonly node: AgentNode;
  readonly by: "restart" | "ssh";
  /** Resolves when the newer agent has reported. */
  readonly run: () => Promise<void>;
}

/** How long a restarted agent has to report. It is below the 30 s of silence after which the cluster starts a node's workloads elsewhere. */
const reportMs = 20_000;

/** Sorts the agents into those that this command can reinstall, and those that it must leave. It changes nothing, and logs in nowhere. */
export async function reachOldAgents(
  w: OldAgentWork,
  nodes: readonly AgentNode[],
): Promise<{ readonly reached: readonly Reinstallation[]; readonly left: readonly LeftAgent[] }> {
  if (nodes.length === 0) return { reached: [], left: [] };
  const { api } = w.connection;
  const [own, machines, cloud] = await Promise.all([
    ownAgents(w),
    orNull(allItems(api, machinesRoute, {})),
    orNull(clientOf(api).instances.list()),
  ]);
  const atVendor = new Map(cloud?.instances.map(({ node, address }) => [node, parseAddress(address ?? "")?.host]));
  const installed = new Set(machines?.items.map(({ node }) => node));
  const found = nodes.map((node): Reinstallation | LeftAgent => {
    const { name, agent } = node;
    const known = own.get(name);
    if (known !== undefined) return { node, ...known };
    const why = `agents of ${agent?.version} take no order to upgrade`;
    if (agent?.managed !== true && !installed.has(name)) return leave(node, why, onItsHost(w.version));
    const address = atVendor.get(name) ?? agent?.address ?? undefined;
    if (w.user === undefined || address === undefined)
      return leave(node, why, "name a user who is root there, or has sudo: aether cluster upgrade --login USER");
    const host = { ...toHost({ address }, 0), name, login: `${w.user}@${address}` };
    return { node, by: "ssh", run: () => replaceOverSsh(w, name, host) };
  });
  return { reached: found.filter((one) => "run" in one), left: found.filter((one) => "why" in one) };
}

/**
 * Reinstalls the agents one after the other. An agent that fails keeps its old installation and is returned. If an agent is not
 * confirmed after its restart, this throws, and the rest are not tried.
 */
export async function reinstall(w: OldAgentWork, reached: readonly Reinstallation[]): Promise<readonly LeftAgent[]> {
  const left: LeftAgent[] = [];
  for (const { node, run } of reached) {
    try {
      await run();
    } catch (error) {
      if (!(error instanceof Failure) || error instanceof NotReported) throw error;
      left.push(leave(node, printable(error.message), `fix that and run this again; or ${onItsHost(w.version)}`));
    }
  }
  return left;
}

/** A restarted agent was not confirmed. Unlike other failures, this one stops the whole upgrade. */
class NotReported extends Failure {}

const onItsHost = (version: string): string => `on its host, install Aether ${version}, then: sudo aether agent join`;

/** How to reinstall the agents that were created from this computer, by node name. */
async function ownAgents(w: OldAgentWork): Promise<ReadonlyMap<string, Omit<Reinstallation, "node">>> {
  const cluster = w.connection.context.cluster.name;
  if ((await readJournal(clusterFolder(w.shell.home, cluster).journal)) === null) return new Map();
  const { journal, folder } = await requireJournal(w.shell.home, cluster);
  const { hosts } = journal;
  if (hosts !== undefined) {
    const records = await onHosts(() => openHosts(hosts, folder, w.shell).records());
    return new Map(
      records.flatMap((record) => {
        const name = nodeOf(record);
        const host = hosts.inventory.find((one) => one.name === record.host);
        if (record.abandoned === true || host?.login == null) return [];
        return [[name, { by: "ssh", run: () => replaceOverSsh(w, name, host) }] as const];
      }),
    );
  }
  // A local agent restarts as this command's own daemon, so that is no way if this command is newer than the wanted version.
  if (journal.provider !== "local" || compareVersions(ownVersion, w.version) > 0) return new Map();
  const members = (journal.identity?.nodes ?? []).map(({ address }) => agentAddressOf(address));
  const { compute } = localAgentProvider(cluster, folder, members);
  const restart = async ({ id, name }: Instance): Promise<void> => {
    w.report(`${name}: restarting its agent`);
    await withClusterLock(folder, "cluster upgrade", () => provider(compute.power(id, "reboot")));
    if (!(await hasReported(w, name)))
      throw new NotReported(exit.failed, `the agent of ${name} has not reported`, `its log is in ${folder.root}/agents/${name}`);
  };
  const instances = await provider(compute.list(clusterLabels(cluster)));
  return new Map(instances.map((instance) => [instance.name, { by: "restart", run: () => restart(instance) }]));
}

/** Stages the bundle on the host and restarts the agent on trial. It is confirmed if it reports; else the old installation is restored. */
async function replaceOverSsh(w: OldAgentWork, name: string, host: Host): Promise<void> {
  const run = (script: string, args: readonly string[] = [], input?: string): Promise<string> => {
    const whole = `set -- ${[name, ...args].map(quoted).join(" ")}\n${preamble}${script}`;
    return onHosts(() =>
      ownLogins(w.shell.env).run(host, "upgrade", whole, input === undefined ? undefined : createReadStream(input)),
    );
  };
  const platform = /aarch64|arm64/.test(await run(inspectScript)) ? "linux-arm64" : "linux-x64";
  const { file, sha256 } = await bundleFor(w.bundles, name, platform).archive();
  w.report(`${name}: sending the bundle over ssh, and restarting its agent`);
  await run(stageScript, [sha256], file);
  const hint = "its log is on its host: sudo journalctl -u aetherd -u aether-agent";
  try {
    await run(trialScript, [sha256]);
    if (await hasReported(w, name)) return void (await run(confirmScript));
    await run(restoreScript);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const message = `the agent of ${name} was not confirmed with ${w.version}: ${printable(error.message)}`;
    throw new NotReported(exit.failed, message, `it returns to its old version within ${returnSeconds} s; then run this again`);
  }
  throw new NotReported(
    exit.failed,
    `the agent of ${name} did not report with ${w.version}, and has its old version again`,
    hint,
  );
}

/** Whether the agent reports within `reportMs` that it is new enough to take orders to upgrade. */
async function hasReported({ connection, report }: OldAgentWork, name: string): Promise<boolean> {
  const reported = waitFor({ what: `the agent of ${name} reports`, withinMs: reportMs, say: report }, async () => {
    const node = await orNull(clientOf(connection.api).nodes.get(name));
    return levelSupports(node?.agent?.level, "agentUpgrades") ? { ready: true } : { waiting: `${name}: waiting for its agent` };
  });
  return (await orNull(reported)) === true;
}
