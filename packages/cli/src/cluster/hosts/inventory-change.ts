/** What `aether cluster apply` does when `[[hosts]]` has changed. A host is identified by its peer address; its other keys may change. */
import { changeInstallations, isAgentInstallation, nodeOf, readInstallations } from "@aether/cloud/internal/hosts/installations";
import type { HostsSettings } from "@aether/core/internal/config/hosts-settings";
import { clientOf } from "../../base/context/api.ts";
import { readJournal, type Journal } from "../../base/home/journal.ts";
import type { Connection } from "../../base/context/connection.ts";
import { saveEndpoints } from "../journal/endpoints.ts";
import { readHostRecord } from "../journal/log-facts.ts";
import { layoutOf, toRecord } from "../journal/layout.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { onHosts } from "../../base/provider/hosts-access.ts";

/** Every node must keep its entry: without it nobody could start, move or remove the node. */
export async function refuseDropped({ inventory }: HostsSettings, { api, context }: Connection, home: string): Promise<void> {
  const journal = await readJournal(clusterFolder(home, context.cluster.name).journal);
  const rows = (await clientOf(api).nodes.list()).nodes.filter(({ left }) => !left);
  const { installations } =
    journal === null
      ? await readHostRecord({ api, cluster: await clientOf(api).cluster.get() })
      : toRecord(layoutOf(journal, await onHosts(() => readInstallations(clusterFolder(home, journal.name).installations))));
  const agents = installations
    .filter((record) => isAgentInstallation(record) && record.abandoned !== true)
    .map((record) => ({ name: nodeOf(record), address: record.peerAddress }));
  const nodes = [...rows, ...(journal?.identity?.nodes ?? []), ...agents];
  const dropped = nodes.find(({ address }) => address !== null && !inventory.some(({ peerAddress }) => peerAddress === address));
  if (dropped === undefined) return;
  const way = agents.some((agent) => agent === dropped)
    ? `remove the agent first: aether node shutdown ${dropped.name}`
    : `move the node first: aether node replace ${dropped.name}`;
  const hint = [
    "if your file is old, print the present one: aether cluster export",
    "if the host has a new address: aether cluster host set-address HOST=ADDRESS",
    `to give the host up, ${way}`,
  ].join("\n      ");
  throw new Failure(
    exit.rejected,
    `${dropped.name} runs at ${dropped.address}, and no host of the file has that peer address`,
    hint,
  );
}

/** Returns the journal with the new inventory, and updates installation records and contexts to match. Records of dropped hosts are deleted. */
export async function withInventory(home: string, journal: Journal, hosts: HostsSettings): Promise<Journal> {
  const now = (name = "") => {
    const before = journal.hosts?.inventory.find((host) => host.name === name);
    return hosts.inventory.find((host) => (before === undefined ? host.name === name : host.peerAddress === before.peerAddress));
  };
  const { identity } = journal;
  const nodes = (identity?.nodes ?? []).map((node) => {
    const host = now(node.host?.name);
    return host === undefined || node.host === undefined
      ? node
      : { ...node, host: { ...node.host, name: host.name, dial: host.address } };
  });
  await onHosts(() =>
    changeInstallations(clusterFolder(home, journal.name).installations, (records) =>
      records.flatMap((record) => {
        const host = now(record.host);
        return host === undefined ? [] : [{ ...record, host: host.name }];
      }),
    ),
  );
  const next = { ...journal, hosts, identity: identity && { ...identity, nodes } };
  await saveEndpoints(home, next);
  return next;
}
