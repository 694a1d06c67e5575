/** The rules of networks, and what a workload may ask of one. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { ipText, parseSubnet, subnetsOverlap } from "../../kernel/ip.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { nicsOf, placements } from "../placement/state.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { workloads } from "../workload/state.ts";
import { nameOfWorkload } from "../names/resolve.ts";
import { explainReserved, isHeldByOther, isHostOf, isInRange, numberOf } from "./addresses.ts";
import { RemoveVmNetwork, SetVmNetwork } from "./commands.ts";
import { VmNetworkRemoved, VmNetworkSet, type VmNetwork } from "./events.ts";
import { instanceOfNic } from "./nic.ts";
import { nics, vmNetworks } from "./state.ts";

const segmentKeys = ["interface", "vlan", "subnet"] as const;
const networksMax = 1_000;
const rangeMax = 65_536n;
/** Nodes send checks and visitors to machines' addresses. These would lead to the node itself, or to its cloud's metadata. */
const specialSubnets = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3"];

export const noNetwork = (name: string): Rejection =>
  reject("not_found", `there is no network ${name}`, "an operator declares it; see: aether workload network set --help");

export const networkRules = [
  SetVmNetwork.decidedBy((world, { id, network }) => {
    const before = world.get(vmNetworks, id)?.row;
    if (isSameJson(before, network)) return { events: [] };
    if (before === undefined && world.count(vmNetworks) >= networksMax)
      return reject(
        "too_large",
        `a cluster has at most ${networksMax} networks`,
        "remove one first; see: aether workload network list",
      );
    return validateNetwork(network) ?? findConflict(world, id, network) ?? { events: [VmNetworkSet.of(id, { network })] };
  }),
  RemoveVmNetwork.decidedBy((world, { id }) => {
    if (world.get(vmNetworks, id) === undefined)
      return reject("not_found", `there is no network ${id}`, "see: aether workload network list");
    const [user] = world.by(nics, "network", id);
    if (user === undefined) return { events: [VmNetworkRemoved.of(id, {})] };
    return reject(
      "conflict",
      `${instanceOfNic(user.id)} is in network ${id}`,
      `purge or change its workloads; see: aether workload network show ${id}`,
    );
  }),
];

function validateNetwork({ subnet: text, gateway, range }: VmNetwork): Rejection | null {
  const subnet = parseSubnet(text);
  if (subnet === null || specialSubnets.some((special) => subnetsOverlap(subnet, parseSubnet(special))))
    return reject("invalid", `${text} is no subnet for machines`, "for example: --subnet 192.168.1.0/24");
  const canonical = `${ipText(subnet)}/${subnet.prefix}`;
  if (text !== canonical) return reject("invalid", `${text} is an address in a subnet`, `write ${canonical}`);
  const outside = [gateway, range?.from, range?.to].find((address) => address !== undefined && !isHostOf(text, address));
  if (outside !== undefined) return reject("invalid", `${outside} is no host's address in ${text}`, "correct it, or the subnet");
  const size = range === undefined ? 1n : numberOf(range.to) - numberOf(range.from) + 1n;
  if (size >= 1n && size <= rangeMax) return null;
  return reject("invalid", `a range has 1 to ${rangeMax} addresses`, "write its lowest address first, and its highest last");
}

function findConflict(world: World, id: string, network: VmNetwork): Rejection | null {
  const subnet = parseSubnet(network.subnet);
  const [rival] = [...world.all(vmNetworks)]
    .filter((other) => other.id !== id && subnetsOverlap(subnet, parseSubnet(other.row.subnet)))
    .toSorted((a, b) => (a.id < b.id ? -1 : 1));
  if (rival !== undefined)
    return reject("conflict", `network ${rival.id} has ${rival.row.subnet}`, "names and routes need subnets that do not overlap");
  // A migration's target is chosen by the network's row, and then plugs in as the placement says.
  const plugged = world
    .by(placements, "network", id)
    .find(({ row }) => nicsOf(row).some((nic) => nic.network === id && segmentKeys.some((key) => nic[key] !== network[key])));
  if (plugged === undefined) return null;
  const { workload } = plugged.row;
  return reject(
    "conflict",
    `${workload} runs in network ${id}, so its interface, VLAN and subnet cannot change`,
    `first: aether workload stop ${nameOfWorkload(world, workload)}`,
  );
}

export const nicRefusal = (world: World, actor: Identity, id: string, spec: WorkloadSpec): Rejection | null =>
  firstNicRefusal(world, actor, id, spec) ?? furtherNicRefusal(world, id, spec);

function furtherNicRefusal(world: World, id: string, { template }: WorkloadSpec): Rejection | null {
  for (const { network, mac } of template.vm?.nics ?? []) {
    if (world.get(vmNetworks, network) === undefined) return noNetwork(network);
    if (mac !== undefined && isHeldByOther(world, `${id}.0`, mac))
      return reject("conflict", `another instance has ${mac}`, "choose another, or leave it out");
  }
  return null;
}

/** Why the workload cannot have the NIC that its spec asks for. What it has asked for already stays allowed. */
function firstNicRefusal(world: World, actor: Identity, id: string, spec: WorkloadSpec): Rejection | null {
  const wanted = spec.template.vm?.network;
  if (wanted === undefined) return null;
  const network = world.get(vmNetworks, wanted.name)?.row;
  const before = world.get(workloads, id)?.row.spec.template.vm?.network;
  if (network === undefined) return noNetwork(wanted.name);
  const newlyWanted = (key: "mac" | "address") =>
    before?.name === wanted.name && before[key] === wanted[key] ? undefined : wanted[key];
  const mac = newlyWanted("mac");
  const choice = newlyWanted("address");
  const address = choice === "dhcp" ? undefined : choice;
  // The cluster cannot know the addresses of the site's other hosts. A range also keeps tenants away from the site's DHCP server.
  const isGranted = address === undefined ? network.range === undefined : isInRange(network, address);
  const foreign = mac ?? (isGranted ? undefined : choice);
  if (foreign !== undefined && tenantOf(actor) !== undefined)
    return reject("forbidden", `a tenant cannot choose ${foreign}`, "leave it out, or ask an operator of the cluster to set it");
  const reserved = address === undefined ? undefined : explainReserved(world, network, address);
  if (reserved !== undefined) return reject("invalid", `${address} is ${reserved}`, "choose another address");
  const taken = [mac, address].find((held) => held !== undefined && isHeldByOther(world, `${id}.0`, held));
  return taken === undefined ? null : reject("conflict", `another instance has ${taken}`, "choose another, or leave it out");
}
