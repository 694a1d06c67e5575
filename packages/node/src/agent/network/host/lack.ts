/** Why a host cannot have a router, with the remedy. */
import { isIPv6 } from "node:net";
import { membersInView } from "@aether/core/internal/cluster/member/view-key";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { isInSubnet, parseSubnet } from "@aether/core/internal/kernel/ip";
import { nameserversIn } from "../../delivery/dns/resolv-conf.ts";
import { hostInterface } from "../../host-interface.ts";
import type { View } from "../../ports.ts";
import { failureMessage } from "../../workloads/runtime/tool.ts";
import type { Programs } from "../programs.ts";

interface ListedRoute {
  readonly dst: string;
  readonly gateway?: string;
}

/** With systemd-resolved, the second has the servers behind the stub. */
const resolverFiles = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"];
const remedy = "choose another [network] range";

/** The router can lead nothing to a process or a published port at an IPv6 address. */
export const findAddressLack = (workloadAddress: string): string | null =>
  isIPv6(workloadAddress)
    ? 'its workloads have an IPv6 address; set AETHER_WORKLOAD_HOST to one of IPv4, or apply [network] mode = "off"'
    : null;

export async function findHostLack(host: Programs, range: string, view: Pick<View, "things">): Promise<string | null> {
  if (process.getuid?.() !== 0) return "its agent does not run as root";
  if ((await failureMessage(host.run(["nft", "--version"]))) !== null) return "the package nftables is not installed";
  const links = await host.list<{ readonly ifname: string }>("link", "show");
  if (links.some(({ ifname }) => ifname === hostInterface))
    return `another agent on this computer has the interface ${hostInterface}; run one agent on each computer`;
  const routes = await host.list<ListedRoute>("-4", "route", "show", "type", "unicast");
  const taken = routes.find(({ dst }) => overlaps(dst, range));
  if (taken !== undefined) return `its route to ${taken.dst} overlaps the range ${range}; ${remedy}`;
  const needed = (await listNeededAddresses(host, routes, view)).find(({ address }) => overlaps(address, range));
  return needed === undefined ? null : `${needed.role} ${needed.address} lies in the range ${range}; ${remedy}`;
}

/** The whole range is routed to the router. A host that lost one of these so could not be reached to mend that. */
async function listNeededAddresses(host: Programs, routes: readonly ListedRoute[], view: Pick<View, "things">) {
  const resolverTexts = await Promise.all(resolverFiles.map((file) => host.read(file)));
  const members = membersInView.entries(view).flatMap(([, { address, agentAddresses }]) => [address, ...agentAddresses]);
  const byRole = {
    "its address": await host.listAddresses(),
    "its gateway": routes.flatMap(({ gateway }) => gateway ?? []),
    "its resolver": resolverTexts.flatMap((text) => nameserversIn(text).map((server) => server.host)),
    "the member at": members.flatMap((address) => parseAddress(address)?.host ?? []),
  };
  return Object.entries(byRole).flatMap(([role, addresses]) => addresses.map((address) => ({ role, address })));
}

function overlaps(destination: string, range: string): boolean {
  const route = parseSubnet(destination.includes("/") ? destination : `${destination}/32`);
  const own = parseSubnet(range);
  if (route === null || own === null) return false;
  // A wider route, such as a cloud's to 10.0.0.0/8, does not say that a host has an address in the range.
  return route.prefix >= own.prefix && isInSubnet(route, own);
}
