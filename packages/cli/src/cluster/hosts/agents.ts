/** `aether cluster scale --agents` on hosts. An agent is an installation like a member's, with a token in place of the enrollment. */
import { make as redact } from "effect/Redacted";
import { isAgentInstallation, nodeOf, type Installation } from "@aether/cloud/internal/hosts/installations";
import { routeOf } from "@aether/cloud/internal/hosts/port-checks";
import { agentLabels } from "@aether/cloud/internal/contract/labels";
import { agentAddressOf, agentPortOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { isMemberName } from "@aether/core/internal/cluster/agent/state";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { agentCloudConfig } from "@aether/node/internal/cluster/enrollment/user-data";
import { onHosts } from "../../base/provider/hosts-access.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { absentAgents, readAgents, tokenFor, untilNone, type AgentProvisioner } from "../provision/agents.ts";
import type { Scaling } from "../provision/scaling.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { HostsCluster } from "./hosts-cluster.ts";
import { renderScript } from "./installer.ts";

/** Chooses and checks the hosts that `count` needs, before the cluster is told of it. */
export async function prepareAgents(s: Scaling, call: Invocation, count: number): Promise<AgentProvisioner> {
  const { connection, shell } = s;
  const cluster = await HostsCluster.open(connection.context.cluster.name, shell, s.inform);
  await removeLeft(s, cluster);
  const installed = new Set((await listInstallations(cluster)).map(nodeOf));
  const placed = [...(await readAgents(s)).values()].filter(
    ({ name, standing: status, duty }) =>
      !isMemberName(name) && duty !== "shutting-down" && (status === "active" || installed.has(name)),
  );
  const named = await cluster.unused(call.texts("host"));
  const chosen = await cluster.choose(Math.max(0, count - placed.length), named, "", "agent");
  if (chosen.length > 0) await cluster.check(connection, chosen, call.texts("ignore-check"), "", "agent");
  return {
    removeLeft: () => removeLeft(s, cluster),
    add: async (names) => {
      const there = new Set((await listInstallations(cluster)).map(nodeOf));
      const missing = names.filter((name) => !there.has(name));
      for (const host of chosen) await cluster.include(host);
      await sideBySide([...missing.entries()], async ([at, name]) => {
        const host = chosen[at];
        if (host === undefined) throw new Failure(exit.rejected, `no host was chosen for ${name}`, "run this again");
        await install(s, cluster, name, host);
      });
      const port = agentPortOf(cluster.instances.options.settings.nodePort);
      const hint = `agents must reach the members' port ${port}; an agent's log is on its host: sudo journalctl -u aetherd`;
      await untilNone(s, "the agents are on duty", hint, () => absentAgents(s, names));
    },
  };
}

const listInstallations = async ({ instances }: HostsCluster): Promise<readonly Installation[]> =>
  (await onHosts(() => instances.records())).filter((record) => isAgentInstallation(record) && record.abandoned !== true);

/**
 * Uninstalls agents that have left or were revoked. An interrupted installation is removed too: its join token was not kept, so it has to
 * start over. One whose systemd unit is active or activating may still join, and stays.
 */
async function removeLeft(s: Scaling, cluster: HostsCluster): Promise<void> {
  const rows = await readAgents(s);
  await sideBySide(await listInstallations(cluster), async (record) => {
    const status = rows.get(nodeOf(record))?.standing;
    if (status === "active") return;
    if (status === "expected" && (await cluster.instances.describe(record)).rawState.startsWith("activ")) return;
    await cluster.vacate(nodeOf(record), ({ id }) => id === record.id);
  });
}

async function install(s: Scaling, cluster: HostsCluster, name: string, host: Host): Promise<void> {
  const current = s.connection.context.cluster;
  const owner = { name: current.name, id: s.journal?.ownerId ?? current.id };
  s.inform(`installing ${name} on ${host.name}`);
  const join = cluster.nodes.map((node) => agentAddressOf(routeOf(host, cluster.hostOf(node))));
  const userData = redact(renderScript(agentCloudConfig({ name, join, token: redact(await tokenFor(s, name)) }, null)));
  const key = { cluster: owner.name, node: name, attempt: 1 };
  await onHosts(() =>
    cluster.instances.ensure({ key, name, address: host.peerAddress, labels: agentLabels(owner, name), userData }),
  );
}
