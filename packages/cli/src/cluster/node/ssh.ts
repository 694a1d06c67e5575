/** `aether node ssh`: a shell or a command on a node's machine. It needs no member, so it works when the cluster does not. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { remedies } from "@aether/cloud/internal/hosts/failure";
import { nodeOf, readInstallations } from "@aether/cloud/internal/hosts/installations";
import type { HostsSettings } from "@aether/core/internal/config/hosts-settings";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { resolveContext } from "../../base/context/connection.ts";
import { clusterFolder, type ClusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";
import { openCloudHosts, requireLogin, type CloudHost } from "../../base/provider/cloud-hosts.ts";
import type { KnownCluster } from "../../base/provider/cloud-secrets.ts";
import { onHosts } from "../../base/provider/hosts-access.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readClusterFile } from "../provision/cluster-plan.ts";
import { syncJournal } from "../journal/sync.ts";

/** ssh's own failure. Every other exit code is the command's. */
const sshFailed = 255;

export const run: Run = async (call, shell) => {
  const node = call.arg("node");
  const cluster = await findCluster(call, shell);
  const folder = clusterFolder(shell.home, cluster.name);
  if (cluster.hosts !== undefined) return runSsh(call, shell, [], await findHostLogin(cluster.hosts, folder, node));
  if (cluster.cloud === undefined)
    throw new Failure(exit.rejected, `the nodes of ${cluster.name} run on this computer`, "aether node logs shows their logs");
  const { machines, sshArgs, close } = await openCloudHosts(cluster, folder, shell);
  try {
    const code = await runSsh(call, shell, [...sshArgs, "-o", "ConnectTimeout=10"], requireLogin(findMachine(machines, node)));
    if (code === sshFailed)
      shell.err(
        "hint: the login needs a running machine, TCP port 22 open to this computer, and the cluster secret that is in force\n",
      );
    return code;
  } finally {
    await close();
  }
};

async function findCluster(call: Invocation, shell: Shell): Promise<KnownCluster> {
  const file = call.text("config");
  const plan = file === undefined ? null : (await readClusterFile(file, shell)).result;
  const name = plan?.name ?? (await resolveContext(call, shell)).cluster.name;
  await syncJournal(shell, name);
  const journal = await readJournal(clusterFolder(shell.home, name).journal);
  if (journal !== null) return journal;
  if (plan !== null && plan.cloud !== null) return { name, cloud: plan.cloud, configuration: plan.configuration, identity: null };
  const hint = "for a cluster in a cloud, give its file: --config FILE; or first: aether cluster attach --login USER@ADDRESS";
  throw new Failure(exit.notFound, `${name} was not bootstrapped from this computer`, hint);
}

async function findHostLogin({ inventory }: HostsSettings, folder: ClusterFolder, node: string): Promise<string> {
  const records = (await onHosts(() => readInstallations(folder.installations))).filter(({ abandoned }) => abandoned !== true);
  const record = records.find((one) => nodeOf(one) === node);
  const host = inventory.find(({ name }) => name === record?.host);
  if (host === undefined) throw noMachine(node, records.map(nodeOf));
  if (host.login !== null) return host.login;
  throw new Failure(exit.rejected, `${node} is on ${host.name}, whose login is "none"`, "set `login` in its entry of [[hosts]]");
}

function findMachine(machines: readonly CloudHost[], node: string): CloudHost {
  const living = machines.filter(({ instance }) => instance.state !== "deleting");
  const [machine, namesake] = living.filter(({ host }) => host.name === node);
  const names = living.map(({ host }) => host.name);
  if (machine === undefined) throw noMachine(node, names);
  if (namesake === undefined) return machine;
  throw new Failure(exit.rejected, `the vendor has several machines of ${node}`, "see: aether cloud orphans");
}

const noMachine = (node: string, nodes: readonly string[]): Failure =>
  new Failure(
    exit.notFound,
    `there is no machine of ${JSON.stringify(node)}`,
    `nodes with a machine: ${nodes.join(", ") || "none"}`,
  );

async function runSsh(call: Invocation, { env }: Shell, options: readonly string[], login: string): Promise<number> {
  const words = call.texts("command");
  // The machine's shell reads the command, so each of several words is quoted. A single word is a shell line, as with ssh.
  const command = words.length <= 1 ? words : [words.map(quoted).join(" ")];
  const terminal = process.stdin.isTTY && process.stdout.isTTY ? "-t" : "-T";
  const child = spawn("ssh", [...options, terminal, "-o", "LogLevel=ERROR", "--", login, ...command], { env, stdio: "inherit" });
  // This process outlives ssh, so that it can delete the key.
  const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
  const forward = (signal: NodeJS.Signals): void => void child.kill(signal);
  for (const signal of signals) process.on(signal, forward);
  try {
    const [code] = (await once(child, "exit")) as [number | null];
    return code ?? exit.interrupted;
  } catch (error) {
    throw new Failure(exit.failed, `ssh could not be started: ${errorText(error)}`, remedies["no-ssh"] ?? "");
  } finally {
    for (const signal of signals) process.off(signal, forward);
  }
}
