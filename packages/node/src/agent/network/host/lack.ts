/** Why a host cannot have a router, with the remedy. */
import { isInSubnet, parseSubnet } from "@aether/core/internal/kernel/ip";
import { hostInterface } from "../../host-interface.ts";
import { failureMessage } from "../../workloads/runtime/tool.ts";
import type { Programs } from "../programs.ts";

export async function findHostLack(host: Programs, range: string): Promise<string | null> {
  if (process.getuid?.() !== 0) return "its agent does not run as root";
  if ((await failureMessage(host.run(["nft", "--version"]))) !== null) return "the package nftables is not installed";
  const links = await host.list<{ readonly ifname: string }>("link", "show");
  if (links.some(({ ifname }) => ifname === hostInterface))
    return `another agent on this computer has the interface ${hostInterface}; run one agent on each computer`;
  const routes = await host.list<{ readonly dst: string }>("-4", "route", "show", "type", "unicast");
  const taken = routes.find(({ dst }) => overlaps(dst, range));
  return taken === undefined ? null : `its route to ${taken.dst} overlaps the range ${range}; choose another [network] range`;
}

function overlaps(destination: string, range: string): boolean {
  const route = parseSubnet(destination.includes("/") ? destination : `${destination}/32`);
  const own = parseSubnet(range);
  if (route === null || own === null) return false;
  // A wider route, such as a cloud's to 10.0.0.0/8, does not say that a host has an address in the range.
  return route.prefix >= own.prefix && isInSubnet(route, own);
}
