/** Finds or makes the bridge of a network on this node. What it makes stays until the next boot, and each step can be repeated. */
import { hash } from "node:crypto";
import type { Nic } from "@aether/core/internal/workloads/network/nic";
import { textIn } from "@aether/system/internal/read-or-empty";
import { runTool } from "../../tool.ts";
import { bringUp, ifInterface } from "../../vlan.ts";

type Segment = Pick<Nic, "interface" | "vlan">;

/** As `ip -details -json address` prints it. */
interface Link {
  readonly ifname: string;
  readonly link_type: string;
  readonly mtu: number;
  readonly master?: string;
  /** The interface below a VLAN's. */
  readonly link?: string;
  readonly linkinfo?: {
    readonly info_kind?: string;
    readonly info_data?: { readonly id?: number; readonly vlan_filtering?: number };
  };
  readonly addr_info: readonly { readonly family: string; readonly local: string; readonly scope: string }[];
}

interface Route {
  readonly dst: string;
  readonly dev?: string;
  readonly nexthops?: readonly { readonly dev?: string }[];
}

export interface Interfaces {
  readonly links: readonly Link[];
  readonly routes: readonly Route[];
  /** The text of /proc/net/pppoe. */
  readonly pppoe: string;
}

export interface BridgePlan {
  readonly bridge: string;
  readonly mtu: number;
  /** The bridge filters VLANs, and a machine's port is an untagged member of this one. */
  readonly accessVlan?: number;
  /** The bridge is Aether's, and this is its way out. */
  readonly port?: string;
  /** The port is a VLAN's interface that has to be made. */
  readonly tagged?: { readonly parent: string; readonly vlan: number };
}

const ip = (...words: readonly string[]) => runTool("ip", words, { timeout: 20_000 });
const isBridge = (link: Link): boolean => link.linkinfo?.info_kind === "bridge";
const shortHash = (text: string): string => hash("sha256", text).slice(0, 7);
/** A tenant's VLAN on the uplink has the same names (vlan.ts), because a VLAN can have only one interface. */
const bridgeOfPort = (port: string): string =>
  /^aether-vl\d+$/.test(port) ? port.replace("-vl", "-br") : `aether-b${shortHash(port)}`;

/** It changes nothing, and throws why this node cannot have the network. */
export function planBridge(node: Interfaces, segment: Segment, uplink: string | undefined): BridgePlan {
  const name = segment.interface ?? uplink;
  const { vlan } = segment;
  if (!name) throw new Error("the network names no interface, and the agent has no AETHER_UPLINK");
  const find = (ifname: string | undefined) => node.links.find((each) => each.ifname === ifname);
  const link = find(name);
  if (link?.link_type !== "ether") throw new Error(`the node has no Ethernet interface ${name}`);
  const { mtu, linkinfo } = link;

  const tagged = node.links.find(
    (each) => each.link === name && each.linkinfo?.info_kind === "vlan" && each.linkinfo.info_data?.id === vlan,
  );
  if (tagged !== undefined) return planBridge(node, { interface: tagged.ifname }, uplink);
  const master = link.master === bridgeOfPort(name) ? undefined : find(link.master);
  if (master !== undefined) {
    // A VLAN's interface on a bridge's port would take that VLAN's frames from the bridge, where the node may need them.
    if (isBridge(master)) return planBridge(node, { ...segment, interface: master.ifname }, uplink);
    throw new Error(`${name} is a part of ${master.ifname}: name that as the network's interface`);
  }
  if (isBridge(link) && vlan === undefined) return { bridge: name, mtu };
  if (vlan === undefined) {
    refuseIfUsed(node, link);
    return { bridge: bridgeOfPort(name), mtu, port: name };
  }
  if (isBridge(link) && linkinfo?.info_data?.vlan_filtering === 1) return { bridge: name, mtu, accessVlan: vlan };
  const port = name === uplink ? `aether-vl${vlan}` : `aether-v${shortHash(`${name} ${vlan}`)}`;
  return { bridge: bridgeOfPort(port), mtu, port, tagged: { parent: name, vlan } };
}

/** A bridge takes all frames of its port, so the port's addresses and routes stop working: the node would be cut off. */
function refuseIfUsed({ routes, pppoe }: Interfaces, { ifname, addr_info: addresses }: Link): void {
  const address = addresses.find(({ family, scope }) => family === "inet" || scope !== "link")?.local;
  const route = routes.find(
    ({ dst, dev, nexthops = [] }) => !/^(?:fe80|ff00):/.test(dst) && [{ dev }, ...nexthops].some((hop) => hop.dev === ifname),
  );
  const use =
    address ?? (route && `route to ${route.dst}`) ?? (pppoe.split(/\s+/).includes(ifname) ? "PPPoE session" : undefined);
  if (use !== undefined)
    throw new Error(`${ifname} has the node's ${use}, which bridging would cut off: move that to a bridge, or name a spare NIC`);
}

async function readPlan(segment: Segment): Promise<BridgePlan> {
  const list = async <A>(...words: readonly string[]) => JSON.parse((await ip("-json", ...words)) || "[]") as readonly A[];
  const [links, ...routes] = await Promise.all([
    list<Link>("-details", "address"),
    ...["-4", "-6"].map((family) => list<Route>(family, "route", "show", "table", "all")),
  ]);
  return planBridge({ links, routes: routes.flat(), pppoe: textIn("/proc/net/pppoe") }, segment, process.env["AETHER_UPLINK"]);
}

/** For a bid. `need` is "INTERFACE:VLAN", and either may be empty. Rejects with what the node lacks. */
export async function probeNetwork(need: string): Promise<null> {
  if (process.getuid?.() !== 0) throw new Error("a bridged machine needs an agent that runs as root");
  const [name, vlan] = need.split(":");
  await readPlan({ ...(name && { interface: name }), ...(vlan && { vlan: Number(vlan) }) });
  await runTool("nft", ["--version"]);
  return null;
}

export async function ensureBridge(segment: Segment): Promise<BridgePlan> {
  const plan = await readPlan(segment);
  const { bridge, port, tagged } = plan;
  if (port === undefined) return plan;
  if (tagged !== undefined) {
    await ip("link", "set", "dev", tagged.parent, "up");
    await ip("link", "add", "link", tagged.parent, "name", port, "type", "vlan", "id", String(tagged.vlan)).catch(
      ifInterface(port),
    );
  }
  await ip("link", "add", "name", bridge, "type", "bridge", "mcast_snooping", "0").catch(ifInterface(bridge));
  await bringUp(bridge);
  await bringUp(port, "master", bridge);
  return plan;
}
