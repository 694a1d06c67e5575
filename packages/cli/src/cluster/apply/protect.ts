/**
 * `aether cluster protect`: turns on the protections that a cluster from before 0.9.0 has neither chosen nor declined. The order keeps its
 * workloads reachable:
 * 1. The private network begins to count, which refuses nothing. Only a day of counting can tell whether enforcing would.
 * 2. Each node installs the network's packages, and passes its check. A node that cannot filter would restart no workload with a private port.
 * 3. Only then do the ports close. A node behind NAT has its tunnels by now, and needs no port of another node.
 */
import { findUndecidedProtections } from "@aether/core/internal/config/default-keys";
import { networkSectionIn } from "@aether/core/internal/config/network-settings";
import type { HostCheck } from "@aether/core/internal/maintenance/host-check/protocol";
import type { HostReportAnswer } from "@aether/core/internal/maintenance/host-check/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { followCheck, forEachNode, isProblem } from "../../base/nodes/host-reports.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { changeKeys } from "../../base/members/change-keys.ts";
import { withConnection } from "../../base/context/connection.ts";

const effects: Readonly<Record<string, string>> = {
  mode: "the nodes install nftables and WireGuard, and encrypt the connections that the files declare",
  private_ports:
    "strangers and other tenants no longer reach the ports that nodes have chosen for workloads; " +
    "if a load balancer or a monitoring server of yours connects to these, first list it in [network] allow_from",
  protect_disk: "an instance is stopped before a volume without a limit fills a node's disk",
};

const waitMs = 300_000;
const checkMs = 120_000;
const fixMs = 1_800_000;

export const run: Run = (call, shell) => withConnection(call, shell, ({ api }) => protect(api, call, shell));

async function protect(api: Api, call: Invocation, shell: Shell): Promise<number> {
  const readCluster = () => clientOf(api).cluster.get();
  const cluster = await readCluster();
  const turnedOn = findUndecidedProtections(cluster.configuration);
  if (turnedOn.length > 0) {
    shell.err(turnedOn.map((key) => `  ${effects[key]}\n`).join(""));
    await confirm(shell, `this changes ${cluster.name}, and restarts nothing`, call.switched("yes"));
  }
  if (turnedOn.includes("mode")) await changeKeys(api, shell, cluster, { network: { mode: "counting" } });
  if (turnedOn.includes("mode") || turnedOn.includes("private_ports")) await prepareNodes(api, call, shell);
  if (turnedOn.includes("private_ports")) await changeKeys(api, shell, await readCluster(), { network: { private_ports: true } });
  if (turnedOn.includes("protect_disk")) await changeKeys(api, shell, await readCluster(), { volumes: { protect_disk: true } });

  const { mode } = networkSectionIn((await readCluster()).configuration);
  const lines = [
    turnedOn.length === 0
      ? `${cluster.name} has every protection that its file does not decline`
      : `${cluster.name} is protected now`,
    ...(mode === "counting"
      ? ["next, when `aether network refusal list` has stayed empty for a day: aether network enforce"]
      : []),
  ];
  printResult(call, shell, { name: cluster.name, turnedOn, mode }, lines.join("\n"));
  return exit.done;
}

async function prepareNodes(api: Api, call: Invocation, shell: Shell): Promise<void> {
  const agents = await readActiveAgents(api);
  let unready = agents.filter(({ agent }) => agent?.observeOnly !== true).map(({ name }) => name);
  const progress = follow(shell);
  const installed = new Set<string>();
  const waiting = {
    what: "every node is ready for closed ports",
    withinMs: call.duration("timeout") ?? waitMs,
    everyMs: 2_000,
    hint: "no port was closed; for the remedies: aether node check --only network; then run this again",
    inform: (text: string) => progress.inform(text),
  };
  await waitFor(waiting, async () => {
    const reports = await forEachNode(unready, (name) => prepareNode(api, name, installed), waiting.inform);
    const faulty = reports.filter(({ fault }) => fault !== undefined);
    const advanced = faulty.length < unready.length;
    unready = faulty.map(({ name }) => name);
    const [first] = faulty;
    return first === undefined ? { ready: null } : { waiting: printable(`${first.name}: ${first.fault}`), advanced };
  }).finally(() => progress.end());
}

/** The report has no `fault` once the node is ready. `installed` has the fixes that were ordered, so that one that fails is not repeated. */
async function prepareNode(api: Api, name: string, installed: Set<string>): Promise<HostReportAnswer> {
  const report = await followCheck(api, name, true, checkMs);
  const check = report.checks.find((each) => each.name === "network");
  if (check === undefined) return { fault: "it has not checked its network yet", ...report };
  const order = JSON.stringify([name, check.fix]);
  if (check.fix !== undefined && !installed.has(order)) {
    installed.add(order);
    await clientOf(api).hostChecks.fix(name, { body: { steps: check.fix } });
    await followCheck(api, name, false, fixMs);
    return prepareNode(api, name, installed);
  }
  const fault = await findNetworkFault(api, name, check);
  return fault === null ? report : { ...report, fault };
}

async function findNetworkFault(api: Api, node: string, check: HostCheck): Promise<string | null> {
  if (isProblem(check)) return check.found;
  const { mode, nodes } = await clientOf(api).privateNetwork.status({ query: { node } });
  if (mode === "off") return null;
  if (check.state !== "passed") return "it has not joined the private network yet";
  // A tunnel counts as broken only after several probes, so the check passes at first.
  const silent = nodes[0]?.peers?.find(({ roundTripMs }) => roundTripMs === null);
  return silent === undefined ? null : `${silent.peer} has not answered through the tunnel yet`;
}
