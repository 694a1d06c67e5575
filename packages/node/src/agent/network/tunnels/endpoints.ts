/** The addresses at which other nodes try to reach this node's WireGuard. */
import { addressText, isLoopback, parseAddress } from "@aether/core/internal/kernel/address";
import { parseIp } from "@aether/core/internal/kernel/ip";
import type { RouterReport } from "@aether/core/internal/network/protocol/report";
import type { Whereabouts } from "./ports.ts";

/** `isBehindNat` is only a hint: a cloud's public address is on no interface either. */
export function ownEndpoints(whereabouts: Whereabouts, port: number): Pick<RouterReport, "endpoints" | "isBehindNat"> {
  const { configured, workloadAddress, seenFrom, local } = whereabouts;
  const withPort = (host: string): string => addressText({ host, port });
  if (configured !== undefined)
    return { endpoints: [isEndpoint(configured) ? configured : withPort(configured)], isBehindNat: false };
  const isBehindNat = seenFrom !== undefined && !isLoopback(seenFrom) && !local.includes(seenFrom);
  const hosts = [workloadAddress, isBehindNat ? seenFrom : undefined].filter((host) => host !== undefined);
  return { endpoints: [...new Set(hosts.map(withPort))].filter(isEndpoint), isBehindNat };
}

/** "IP:PORT". A name is none, because `wg` would wait for DNS while all other changes wait for it. */
export function isEndpoint(text: string): boolean {
  const address = parseAddress(text);
  return address !== null && address.port > 0 && parseIp(address.host) !== null;
}
