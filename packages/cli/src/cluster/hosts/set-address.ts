/**
 * `aether cluster host set-address`: hosts have got other addresses, and keep their nodes and data. The quorum may be gone because of that,
 * so the hosts are changed first, and the log once it can be written:
 * 1. Each host proves at its new address that it is the same one, and the other members reach it there.
 * 2. Its node restarts with the new addresses. A member then reports its own to the others.
 * 3. The journal and the cluster's configuration follow.
 */
import { CloudFailure } from "@aether/cloud/internal/contract/failure";
import { asAnswer } from "@aether/cloud/internal/hosts/failure";
import { changeInstallations, isAgentInstallation, nodeOf, type Installation } from "@aether/cloud/internal/hosts/installations";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import { daemonOn, dialFrom, dialFromHere, routeOf } from "@aether/cloud/internal/hosts/port-checks";
import { asOwner } from "@aether/cloud/internal/hosts/scripts";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { resolveContext, type Connection } from "../../base/context/connection.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import { writeJournal, type Journal, type JournalNode } from "../../base/home/journal.ts";
import { orNull } from "../../base/placement/read.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { onHosts, openHosts } from "../../base/provider/hosts-access.ts";
import { requireJournal, withClusterLock } from "../../base/provider/local-cluster.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { connectByJournal, saveEndpoints } from "../journal/endpoints.ts";
import { findAnsweringMember, readLogFacts, type LogFacts } from "../journal/log-facts.ts";
import { configureHosts, publishHosts, type HostChange } from "../journal/publish.ts";
import { planAddressChanges, planRestarts } from "./address-change.ts";
import { HostsCluster } from "./hosts-cluster.ts";
import { hostOfNode } from "./placement.ts";

const writeAddressesProgram = embed(import.meta.url, "./write-addresses.program.ts");
const waitMs = 120_000;

interface Moving {
  readonly call: Invocation;
  readonly shell: Shell;
  readonly folder: ClusterFolder;
  readonly report: (text: string) => void;
  readonly changes: readonly HostChange[];
  /** The hosts at their new addresses, and still under their old names, which the installations have. */
  readonly hosts: HostInstances;
  readonly nodes: readonly JournalNode[];
  readonly installations: readonly Installation[];
}

export const run: Run = async (call, shell) => {
  const { name } = (await resolveContext(call, shell)).cluster;
  const { folder } = await HostsCluster.openSynced(name, shell);
  const progress = follow(shell);
  const changes = await withClusterLock(folder, "host set-address", async () => {
    const moving = await plan(call, shell, await HostsCluster.open(name, shell), (text) => progress.inform(text));
    await sideBySide(moving.changes, (change) => checkHost(moving, change));
    const next = withNewAddresses(moving, (await requireJournal(shell.home, name)).journal);
    const connection = await connectByJournal(shell, next);
    try {
      await restartNodes(moving, connection);
      await awaitAddresses(
        moving,
        connection,
        moving.nodes.map((node) => node.name),
      );
      await record(moving, connection, next);
    } finally {
      connection.close();
    }
    return moving.changes;
  }).finally(() => progress.end());
  const hosts = changes.map(({ to }) => ({ name: to.name, address: to.address, peerAddress: to.peerAddress, login: to.login }));
  const lines = changes.map(({ from, to }) => `${from.name} is at ${to.address} now`);
  printResult(
    call,
    shell,
    { hosts },
    [...lines, "update your DNS records, and your cluster file: aether cluster export"].join("\n"),
  );
  return exit.done;
};

async function plan(
  call: Invocation,
  shell: Shell,
  { folder, instances, nodes }: HostsCluster,
  report: Moving["report"],
): Promise<Moving> {
  const { settings } = instances.options;
  const changes = planAddressChanges(settings, call.texts("change"), {
    login: call.text("login"),
    peerAddress: call.text("peer-address"),
  });
  const inventory = settings.inventory.map((host) => ({
    ...(changes.find(({ from }) => from === host)?.to ?? host),
    name: host.name,
  }));
  const installations = (await onHosts(() => instances.records())).filter(({ abandoned }) => abandoned !== true);
  return {
    call,
    shell,
    folder,
    report,
    changes,
    nodes,
    installations,
    hosts: openHosts({ ...settings, inventory }, folder, shell),
  };
}

const memberHosts = ({ hosts, nodes }: Moving): readonly Host[] => nodes.map((node) => hostOfNode(hosts.options.settings, node));

const hasNewPeerAddress = ({ changes }: Moving, host: string): boolean =>
  changes.some(({ from, to }) => from.name === host && from.peerAddress !== to.peerAddress);

async function checkHost(moving: Moving, { from }: HostChange): Promise<void> {
  const { hosts, installations } = moving;
  const host = hosts.hostNamed(from.name);
  const installation = installations.find((one) => one.host === host.name);
  if (installation === undefined) return;
  const node = nodeOf(installation);
  if ((await onHosts(() => hosts.claimOn(host)))?.id !== installation.id)
    throw new Failure(
      exit.rejected,
      `the machine at ${host.login} does not have ${node}; nothing was changed`,
      `to move it to another machine: aether node replace ${node}`,
    );
  if (isAgentInstallation(installation)) return;
  // An interrupted run may have left the daemon stopped.
  await onHosts(() => hosts.service(installation.id, "start"));
  const hint = "nothing was changed; check the address and the firewalls";
  await waitFor({ what: `this computer reaches ${host.address}`, withinMs: 15_000, everyMs: 500, hint }, async () => {
    const fault = await dialFromHere(host.address, null);
    return fault === null ? { ready: null } : { waiting: fault };
  });
  await sideBySide(
    memberHosts(moving).filter((other) => other !== host),
    async (other) => {
      const answers = await dialFrom(hosts.options.logins, other, [daemonOn(host)]).catch(asAnswer);
      // A member that is down must not keep this one from coming back.
      if (answers instanceof CloudFailure || answers[0] === null) return;
      throw new Failure(exit.rejected, `${other.name} does not reach ${routeOf(other, host)}: ${answers[0]}`, hint);
    },
  );
}

/** Workloads restart too, because they listen at the old address. */
async function restartNodes(moving: Moving, connection: Connection): Promise<void> {
  const { call, shell, installations } = moving;
  const moved = installations.filter(({ host }) => hasNewPeerAddress(moving, host));
  if (moved.length === 0) return;
  await confirm(
    shell,
    `this restarts ${moved.map(nodeOf).join(", ")} and the workloads there; the cluster may be without a quorum meanwhile`,
    call.switched("yes"),
  );
  const healthy = await listHealthyMembers(connection);
  // An interrupted run has moved these. Their rows could not tell when a second restart is over.
  const isDone = (one: Installation): boolean =>
    healthy.some(({ name, address }) => name === nodeOf(one) && address === changedHost(moving, one.host).peerAddress);
  const turns = planRestarts(
    moved.filter((one) => !isDone(one)).map(nodeOf),
    healthy.map(({ name }) => name),
  );
  for (const turn of turns) {
    for (const installation of moved.filter((one) => turn.includes(nodeOf(one)))) await restartNode(moving, installation);
    if (turn !== turns.at(-1)) await awaitAddresses(moving, connection, turn);
  }
  // An agent learns new addresses from any member that it still reaches.
  if (!memberHosts(moving).every(({ name }) => hasNewPeerAddress(moving, name))) return;
  await sideBySide(
    installations.filter((one) => !moved.includes(one)),
    async (agent) => {
      const failure = await writeAddresses(moving, agent, "systemctl try-restart aetherd.service").catch(asAnswer);
      if (failure instanceof CloudFailure)
        shell.err(
          `warning: ${nodeOf(agent)} knows no member now (${failure.message}); set AETHER_JOIN in its /etc/aether/agent.env\n`,
        );
    },
  );
  shell.err("note: an agent that joined by hand needs a member's new address; run there: sudo aether agent join HOST:PORT\n");
}

/** None without a quorum. */
async function listHealthyMembers(connection: Connection): Promise<LogFacts["members"]> {
  const members = (await orNull(readCurrentMembers(connection))) ?? [];
  return members.filter(({ contact }) => contact === "reachable");
}

async function readCurrentMembers(connection: Connection): Promise<LogFacts["members"] | null> {
  const member = await findAnsweringMember(connection);
  return member.isCurrent ? (await readLogFacts(member)).members : null;
}

async function restartNode(moving: Moving, installation: Installation): Promise<void> {
  const { hosts, report } = moving;
  report(`restarting ${nodeOf(installation)}`);
  await onHosts(() => hosts.service(installation.id, "stop"));
  try {
    await onHosts(() => writeAddresses(moving, installation));
  } finally {
    await onHosts(() => hosts.service(installation.id, "start"));
  }
}

function writeAddresses(moving: Moving, installation: Installation, afterwards = ""): Promise<string> {
  const host = moving.hosts.hostNamed(installation.host);
  const script = isAgentInstallation(installation) ? agentScript(moving, host) : memberScript(moving, host);
  return moving.hosts.options.logins.run(host, "write the addresses", `${asOwner(installation.id)}${script}\n${afterwards}`);
}

function agentScript(moving: Moving, host: Host): string {
  const join = memberHosts(moving).map((member) => agentAddressOf(routeOf(host, member)));
  return `sed -i ${quoted(`s/^AETHER_JOIN=.*/AETHER_JOIN=${join.join(",")}/`)} /etc/aether/agent.env`;
}

/** Members that have all moved find each other by their seeds. */
function memberScript({ hosts, nodes }: Moving, { peerAddress }: Host): string {
  const { settings } = hosts.options;
  const seeds = nodes.map((node) => ({ name: node.name, member: node.member, address: hostOfNode(settings, node).peerAddress }));
  const files = {
    "node.json": { advertise: peerAddress, seeds },
    "member-agent.json": { host: parseAddress(peerAddress)?.host, addresses: [agentAddressOf(`127.0.0.1:${settings.nodePort}`)] },
  };
  return `cd /var/lib/aether; runuser -u aether -- /opt/aether/bin/node -e ${quoted(writeAddressesProgram)} ${quoted(JSON.stringify(files))}`;
}

const changedHost = ({ changes, hosts }: Moving, name: string): Host =>
  changes.find(({ from }) => from.name === name)?.to ?? hosts.hostNamed(name);

function withNewAddresses(moving: Moving, journal: Journal): Journal {
  const nodes = moving.nodes.map((node) => {
    const { name, address, peerAddress } = changedHost(moving, node.host?.name ?? "");
    return { ...node, address: peerAddress, host: { attempt: 1, ...node.host, name, dial: address } };
  });
  const { settings } = moving.hosts.options;
  return {
    ...journal,
    hosts: { ...settings, inventory: settings.inventory.map(({ name }) => changedHost(moving, name)) },
    identity: journal.identity && { ...journal.identity, nodes },
  };
}

async function awaitAddresses(
  { call, hosts, nodes, report }: Moving,
  connection: Connection,
  names: readonly string[],
): Promise<void> {
  const awaited = nodes.filter(({ name }) => names.includes(name));
  const addresses = new Map(awaited.map((node) => [node.name, hostOfNode(hosts.options.settings, node).peerAddress]));
  const hint = "if further hosts have moved, name them all in one run; see: aether cluster status";
  const withinMs = call.duration("timeout") ?? waitMs;
  await waitFor({ what: "the members have the new addresses", withinMs, everyMs: 1_000, inform: report, hint }, async () => {
    const members = await orNull(readCurrentMembers(connection));
    if (members === null) return { waiting: "waiting for a quorum" };
    const late = members.find(({ name, address }) => address !== null && addresses.has(name) && addresses.get(name) !== address);
    return late === undefined ? { ready: null } : { waiting: `${late.name} is still at ${late.address}` };
  });
}

async function record(moving: Moving, connection: Connection, next: Journal): Promise<void> {
  const { shell, folder, changes } = moving;
  await writeJournal(folder.journal, next);
  await onHosts(() =>
    changeInstallations(folder.installations, (all) => all.map((one) => ({ ...one, host: changedHost(moving, one.host).name }))),
  );
  await saveEndpoints(shell.home, next);
  // The record comes first. A renamed host is then listed twice for a moment, and never missing.
  await publishHosts(shell, folder);
  await configureHosts(await findAnsweringMember(connection), changes);
}
