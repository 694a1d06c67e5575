/** Which node is on which host, in the journal's form and in the log's. Pure. */
import type { Installation } from "@aether/cloud/internal/hosts/installations";
import type { HostRecord } from "@aether/core/internal/cluster/host-record/state";
import { hostEntriesIn, nodePortIn, toHost, type Host } from "@aether/core/internal/config/hosts-settings";
import type { Journal, JournalNode } from "../../base/home/journal.ts";

export interface Layout {
  readonly inventory: readonly Host[];
  readonly nodes: readonly JournalNode[];
  readonly installations: readonly Installation[];
}

type HostReference = Pick<HostRecord["nodes"][number], "host" | "peerAddress">;

export const layoutOf = ({ hosts, identity }: Journal, installations: readonly Installation[]): Layout => ({
  inventory: hosts?.inventory ?? [],
  nodes: identity?.nodes ?? [],
  installations,
});

export const findHost = (inventory: readonly Host[], { host, peerAddress }: HostReference): Host | undefined =>
  inventory.find((one) => one.peerAddress === peerAddress) ?? inventory.find(({ name }) => name === host);

export function toRecord({ inventory, nodes, installations }: Layout): HostRecord {
  return {
    nodes: nodes.flatMap(({ name, member, address, host }) => {
      if (host === undefined) return [];
      const { attempt, replaces } = host;
      return [{ name, member, host: host.name, peerAddress: address, attempt, ...(replaces !== undefined && { replaces }) }];
    }),
    installations: installations.flatMap((installation) => {
      const host = inventory.find(({ name }) => name === installation.host);
      return host === undefined ? [] : [{ ...installation, peerAddress: host.peerAddress }];
    }),
  };
}

/** `known` is this computer's inventory. A host that the configuration lacks stays while it has a node. */
export function fromRecord(record: HostRecord, configuration: unknown, known: readonly Host[]): Layout {
  const nodePort = nodePortIn(configuration);
  const inventory = hostEntriesIn(configuration).map((entry) => withLocalKeys(toHost(entry, nodePort), known));
  const include = (reference: HostReference): Host => {
    const listed = findHost(inventory, reference);
    if (listed !== undefined) return listed;
    const host = findHost(known, reference) ?? toHost({ name: reference.host, address: reference.peerAddress }, nodePort);
    inventory.push(host);
    return host;
  };
  const nodes = record.nodes.map(({ name, member, host, peerAddress, ...progress }): JournalNode => {
    const found = include({ host, peerAddress });
    return { name, member, address: found.peerAddress, seeds: [], host: { name: found.name, ...progress, dial: found.address } };
  });
  const installations = record.installations.map(({ peerAddress, ...installation }) => ({
    ...installation,
    host: include({ host: installation.host, peerAddress }).name,
  }));
  return { inventory, nodes, installations };
}

/** These two keys run a command and read a file on this computer. Other people write the log, so only a file that was applied here sets them. */
function withLocalKeys(host: Host, known: readonly Host[]): Host {
  const own = findHost(known, { host: host.name, peerAddress: host.peerAddress });
  return { ...host, bundle: own?.bundle ?? null, powerCommand: own?.powerCommand ?? null };
}
