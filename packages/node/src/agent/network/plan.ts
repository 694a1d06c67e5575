/** Turns a node's view and its attached tasks into the plan of its kernel. It is pure, so that the simulator reads the same plan. */
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { lastingPorts } from "@aether/core/internal/delivery/discovery/address";
import { blockOf, blockPrefix, reservedAddresses } from "@aether/core/internal/network/addressing/blocks";
import { groups, watchedGroups, type Group } from "@aether/core/internal/network/policy/groups";
import type { NetworkLink } from "@aether/core/internal/network/protocol/report";
import {
  networkAddressesInView,
  networkNodesInView,
  type NetworkAddressView,
  type NetworkNodeView,
  type NetworkSettings,
} from "@aether/core/internal/network/protocol/view-key";
import { listPortRanges } from "@aether/core/internal/workloads/spec/fixed-ports";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import type { View } from "../ports.ts";
import type { NetworkPlan, PlannedInstance, PlannedPeer, PlannedPort, TaskIdentity } from "./ports.ts";

/** A task that is joined to the router. */
export interface Attachment {
  readonly placement: string;
  /** For the target of a live migration: the source's placement, which has the address until the commit. */
  readonly arrivesFrom?: string;
  readonly workload: string;
  readonly link: NetworkLink;
  readonly identity?: TaskIdentity;
  /** The node's address. */
  readonly host: string;
  readonly internet: boolean;
  readonly cloudMetadata?: true;
  readonly declaredPorts: Template["ports"];
  /** By name, the number at which each port answers: on the task's own interface, or with the link "host" on the node. */
  readonly ports: Readonly<Record<string, number>>;
  /** By name, the port of the node for each one that is published. */
  readonly published: Readonly<Record<string, number>>;
  /** The same for the private ports of a task with an interface, which have a number on the node only for `allow_from`. */
  readonly allowed?: Readonly<Record<string, number>>;
}

type Addresses = readonly (readonly [address: string, value: NetworkAddressView])[];
type Nodes = ReadonlyMap<string, NetworkNodeView>;

/** Undefined until the node has a block. A task without an address in the view is left out, and so is closed. */
export function planNetwork(
  view: Pick<View, "epoch" | "things">,
  settings: NetworkSettings,
  node: string,
  attachments: ReadonlyMap<string, Attachment>,
): NetworkPlan | undefined {
  const nodes = new Map(networkNodesInView.entries(view));
  const own = nodes.get(node);
  const firstBlock = own?.blocks[0];
  if (own === undefined || firstBlock === undefined) return undefined;
  const addresses = networkAddressesInView.entries(view);
  const arriving = new Map([...attachments.values()].map((attachment) => [attachment.arrivesFrom, attachment]));
  const instances = addresses.flatMap(([address, value]) => {
    const attachment = value.node === node ? attachments.get(value.placement) : arriving.get(value.placement);
    const isOwn = value.node === node || value.movingTo?.node === node;
    return isOwn && attachment !== undefined ? [planInstance(address, value, attachment, node)] : [];
  });
  const watched = watchedGroups(instances.flatMap((instance) => instance.groups));
  return {
    index: view.epoch.index,
    settings,
    allowFrom: portPolicyInView.entries(view)[0]?.[1].allowFrom ?? [],
    own: { ...reservedAddresses(firstBlock), name: node, view: own },
    peers: planPeers(nodes, addresses, node),
    ...planSets(watched, nodes, addresses, node),
    instances,
  };
}

function planInstance(address: string, value: NetworkAddressView, attachment: Attachment, node: string): PlannedInstance {
  const { placement, workload, link, identity, host, internet, cloudMetadata } = attachment;
  const ranges = link === "host" ? [] : listPortRanges(attachment.declaredPorts);
  return {
    placement,
    workload,
    address,
    link,
    isHere: value.node === node,
    ...(identity !== undefined && { identity }),
    host,
    groups: value.groups,
    internet,
    ...(cloudMetadata && { cloudMetadata }),
    ports: planPorts(attachment, value.routedPorts ?? []),
    ...(ranges.length > 0 && { ranges }),
  };
}

/** A client may know a port by any number that the file gives it. A number at which another port answers keeps that meaning. */
function planPorts({ declaredPorts, ports, published, allowed }: Attachment, routed: readonly string[]): readonly PlannedPort[] {
  const lasting = lastingPorts(declaredPorts);
  const keyOf = (protocol: string, number: number | undefined): string => `${protocol === "udp" ? "udp" : "tcp"} ${number}`;
  const taken = new Set(declaredPorts.map(({ name, protocol }) => keyOf(protocol, ports[name])));
  return declaredPorts.flatMap(({ name, protocol, to, host, metrics }, index) => {
    const port = ports[name];
    if (port === undefined) return [];
    const aliases: number[] = [];
    for (const number of [lasting[index], to, host]) {
      if (number === undefined || taken.has(keyOf(protocol, number))) continue;
      taken.add(keyOf(protocol, number));
      aliases.push(number);
    }
    const publishedPort = published[name];
    const allowedPort = allowed?.[name];
    return {
      protocol: protocol === "udp" ? "udp" : "tcp",
      port,
      aliases,
      isRouted: routed.includes(name),
      ...(metrics !== undefined && { hasMetrics: true }),
      ...(publishedPort !== undefined && { published: publishedPort }),
      ...(allowedPort !== undefined && { allowed: allowedPort }),
    };
  });
}

function planPeers(nodes: Nodes, addresses: Addresses, ownName: string): readonly PlannedPeer[] {
  const hasMoved = ([address, { node }]: Addresses[number]): boolean =>
    nodes.get(node)?.blocks.includes(blockOf(address)) === false;
  const movedByNode = Map.groupBy(addresses.filter(hasMoved), ([, { node }]) => node);
  return [...nodes].flatMap(([name, view]) => {
    if (name === ownName || view.keys === undefined) return [];
    const blocks = view.blocks.map((block) => `${block}/${blockPrefix}`);
    const moved = (movedByNode.get(name) ?? []).map(([address]) => `${address}/32`);
    return { name, view, prefixes: [...blocks, ...moved] };
  });
}

function planSets(
  watched: readonly Group[],
  nodes: Nodes,
  addresses: Addresses,
  ownName: string,
): Pick<NetworkPlan, "sets" | "relaySets"> {
  const reservedOf = (name: string) => {
    const block = nodes.get(name)?.blocks[0];
    return block === undefined ? undefined : reservedAddresses(block);
  };
  const members = new Map(watched.map((group) => [group, { addresses: new Array<string>(), nodes: new Set<string>() }]));
  for (const [address, value] of addresses) {
    for (const group of value.groups) {
      members.get(group)?.addresses.push(address);
      if (value.node !== ownName) members.get(group)?.nodes.add(value.node);
    }
  }
  const entrances = [...nodes].flatMap(([name, { isEntrance }]) =>
    isEntrance === true ? (reservedOf(name)?.entrance ?? []) : [],
  );
  members.get(groups.entrances)?.addresses.push(...entrances);

  const sets: Record<Group, readonly string[]> = {};
  const relaySets: Record<Group, readonly string[]> = {};
  for (const [group, member] of members) {
    sets[group] = member.addresses;
    relaySets[group] = [...member.nodes].flatMap((name) => reservedOf(name)?.agent ?? []);
  }
  return { sets, relaySets };
}
