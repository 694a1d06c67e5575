/** Whether the hosts' own addresses allow the private network. An agent decides the same in node/src/agent/network/host/lack.ts. */
import { isIPv4, isIPv6 } from "node:net";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { parseSubnet } from "@aether/core/internal/kernel/ip";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { refused } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import { checkRange, type AddressUse } from "../contract/range-check.ts";
import { routeOf } from "./port-checks.ts";

/** Only those of IPv4. */
export interface HostAddresses {
  readonly own: readonly string[];
  readonly routes: readonly { readonly device: string; readonly subnet: string; readonly gateway: string }[];
  readonly resolvers: readonly string[];
}

export interface AddressedHost {
  readonly host: Host;
  /** Undefined where nobody could log in. */
  readonly addresses: HostAddresses | undefined;
}

export const listAddressesScript = embed(import.meta.url, "./scripts/list-addresses.sh");

const routerInterface = "aether0";
const engineBridge = /^(?:docker\d|br-|podman\d|cni-podman\d|virbr\d)/;

export function parseAddresses(printed: string): HostAddresses {
  const linesOf = (name: string): readonly (readonly string[])[] =>
    Array.from(printed.matchAll(new RegExp(`^${name}=(.*)$`, "gm")), ([, line = ""]) => line.trim().split(/\s+/));
  const addressesOf = (name: string) => [...new Set(linesOf(name).flatMap(([word = ""]) => (isIPv4(word) ? word : [])))];
  const routes = linesOf("route").map(([device = "", destination = "", gateway = "", , , , , mask = ""]) => {
    const prefix = Number.parseInt(mask, 16).toString(2).replaceAll("0", "").length;
    return { device, subnet: `${fromHex(destination)}/${prefix}`, gateway: fromHex(gateway) };
  });
  // The kernel lists a route that leads nowhere, such as a blackhole, with the device "*".
  return {
    own: addressesOf("address"),
    routes: routes.filter(({ device }) => device !== "*"),
    resolvers: addressesOf("resolver"),
  };
}

/** /proc/net/route has the processor's byte order, and Aether runs only on little-endian ones. */
const fromHex = (hex: string): string => Buffer.from(hex, "hex").toReversed().join(".");

export interface AddressRequest {
  readonly range: string;
  readonly hosts: readonly AddressedHost[];
  /** The hosts of the running members. */
  readonly members: readonly Host[];
  /** All of the cluster file, so that the range that is proposed suits the spare ones too. */
  readonly inventory: readonly Host[];
  readonly role: "member" | "agent";
}

/** Only refusals. A host that has a router already has passed its agent's own check. */
export function checkAddresses(request: AddressRequest): readonly (PreflightCheck & { readonly host: string })[] {
  const { range, hosts, members, inventory } = request;
  const everywhere = [...hosts.flatMap((each) => listUses(each, members, range)), ...inventory.map(advertisedBy)];
  return hosts
    .filter(({ addresses }) => addresses?.routes.some(({ device }) => device === routerInterface) !== true)
    .flatMap((each) =>
      [...checkRange(range, listUses(each, members, range), everywhere), ...checkIpv4(each, request)].map((check) => ({
        host: each.host.name,
        ...check,
      })),
    );
}

const hostPartOf = (address: string): string => parseAddress(address)?.host ?? "";
const advertisedBy = ({ peerAddress }: Host): AddressUse => ({ role: "its address", addresses: hostPartOf(peerAddress) });

function listUses({ host, addresses }: AddressedHost, members: readonly Host[], range: string): readonly AddressUse[] {
  const { own = [], routes = [], resolvers = [] } = addresses ?? {};
  const prefixOf = (subnet: string): number => parseSubnet(subnet)?.prefix ?? 0;
  const byRole = {
    // A wider route, such as a cloud's to 10.0.0.0/8, does not say that a host has an address in the range.
    "its route to": routes.map(({ subnet }) => subnet).filter((subnet) => prefixOf(subnet) >= prefixOf(range)),
    "its address": [...own, hostPartOf(host.peerAddress)],
    "its gateway": routes.map(({ gateway }) => gateway),
    "its resolver": resolvers,
    "the member at": members.map((member) => hostPartOf(routeOf(host, member))),
  };
  return Object.entries(byRole).flatMap(([role, list]) => list.map((each) => ({ role, addresses: each })));
}

/** Workloads answer at a member's advertised address, and on another node at the one by which it reaches the members. */
function checkIpv4({ host, addresses }: AddressedHost, { members, role }: AddressRequest): readonly PreflightCheck[] {
  const deciding = role === "member" ? [host.peerAddress] : members.slice(0, 1).map((member) => routeOf(host, member));
  const hasNoIpv4 = addresses?.routes.every(({ device }) => engineBridge.test(device)) === true;
  if (!hasNoIpv4 && !deciding.some((address) => isIPv6(hostPartOf(address)))) return [];
  const detail = "its workloads would have an IPv6 address, which the private network cannot serve";
  return [
    refused("ipv4", detail, 'in the cluster file, below [network]: mode = "off"; or give the machines IPv4 addresses there'),
  ];
}
