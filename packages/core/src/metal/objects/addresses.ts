/** From a network and a machine's NICs to the interfaces that its system configures. */
import type { Nic } from "../hardware/inventory.ts";
import { ipText, parseIp, parseSubnet } from "../../kernel/ip.ts";
import type { World } from "../../kernel/world.ts";
import type { Network } from "./objects.ts";
import { fixedNodes } from "./state.ts";
import { nicTraits, selects } from "./traits.ts";

export interface NetworkPlan {
  /** MAC addresses, sorted. One, unless there is a bond. */
  readonly cards: readonly string[];
  readonly bondMode: NonNullable<Network["bond"]>["mode"] | null;
  readonly vlan: number | null;
  readonly mtu: number | null;
  /** Null: DHCP. */
  readonly static: { readonly address: string; readonly prefix: number; readonly gateway: string | null } | null;
  readonly dns: readonly string[];
  readonly search: readonly string[];
}

/**
 * The plan, or why the machine cannot be on this network. `address` is the machine's, for a static network. `calledFrom` is the address
 * from which its installer reached the cluster; that NIC is preferred.
 */
export function planNetwork(
  network: Network,
  nics: readonly Nic[],
  address: string | null,
  calledFrom = "",
): NetworkPlan | string {
  const { bond, dns, search } = network;
  const matching = nics.filter((nic) => selects(nicTraits, network.cards, nic)).toSorted((a, b) => (a.mac < b.mac ? -1 : 1));
  const needed = bond?.minCards ?? 1;
  if (matching.length < needed)
    return `${matching.length} of its ${nics.length} NICs match the network's \`cards\`, and it needs ${needed}`;
  if (network.static !== undefined && address === null) return "the network is static, and the machine has no address";
  const cards =
    bond === undefined ? matching.toSorted((a, b) => fitness(b, calledFrom) - fitness(a, calledFrom)).slice(0, 1) : matching;
  const subnet = network.static === undefined ? null : parseSubnet(network.static.subnet);
  return {
    cards: cards.map(({ mac }) => mac),
    bondMode: bond?.mode ?? null,
    vlan: network.vlan ?? null,
    mtu: network.mtu ?? null,
    static:
      subnet === null || address === null ? null : { address, prefix: subnet.prefix, gateway: network.static?.gateway ?? null },
    dns,
    search,
  };
}

const fitness = ({ carrier, addresses }: Nic, calledFrom: string): number =>
  Number(carrier) +
  4 * Number(addresses.includes(calledFrom)) +
  2 * Number(addresses.some((ip) => !/^(?:fe80:|169\.254\.)/.test(ip)));

/**
 * A free address of a static network's range, or null. Those of the gateway, the name servers and fixed nodes are never free.
 * The search starts after the first `inUse` and wraps around, so that filling a range takes linear time.
 */
export function allocateAddress(
  world: World,
  network: Network,
  isTaken: (address: string) => boolean,
  inUse: number,
): string | null {
  const first = parseIp(network.static?.first ?? "");
  const last = parseIp(network.static?.last ?? "");
  if (first === null || last === null) return null;
  const count = last.value - first.value + 1n;
  for (let tried = 0n; tried < count; tried++) {
    const address = ipText({ bits: first.bits, value: first.value + ((BigInt(inUse) + tried) % count) });
    const isReserved =
      address === network.static?.gateway || network.dns.includes(address) || world.countBy(fixedNodes, "address", address) > 0;
    if (!isReserved && !isTaken(address)) return address;
  }
  return null;
}
