/**
 * The host's end of the link to its router. The whole range is routed there, from the unidentified address, so no packet for an instance
 * can leave by the default route. Only root and HAProxy may send from the node's reserved addresses, which routers trust.
 */
import { sharedAddresses } from "@aether/core/internal/network/addressing/blocks";
import { proxyUids } from "../../delivery/ingress/network-ports.ts";
import { hostInterface } from "../../host-interface.ts";
import type { NetworkPlan } from "../ports.ts";
import type { Programs } from "../programs.ts";

/** Marks the routing rules, so that they are found without knowing the addresses. They come before the main table's, 32766. */
const rulePriority = "112";
const uidMax = 4_294_967_294;

const guardOf = (address: string, from: number, to: number): string => `from ${address} uidrange ${from}-${to} prohibit`;
const guardsAround = (address: string, uid: number) => [guardOf(address, 1, uid - 1), guardOf(address, uid + 1, uidMax)];

/** It can be repeated, and then brings back what another program has removed, and removes what is left of an earlier block. */
export async function connectHost(host: Programs, { own, settings }: NetworkPlan): Promise<void> {
  const { unidentified } = sharedAddresses(settings.range);
  const reserved = [own.agent, own.entrance, own.direct];
  const guards = [
    ...guardsAround(own.agent, proxyUids.agent),
    ...guardsAround(own.entrance, proxyUids.entrance),
    guardOf(own.direct, 1, uidMax),
  ];
  const present = await listGuards(host);
  const addresses = [unidentified, ...reserved];
  const former = (await host.listAddresses(hostInterface)).filter((address) => !addresses.includes(address));
  await host.ip([
    ...guards.filter((guard) => !present.includes(guard)).map((guard) => `rule add priority ${rulePriority} ${guard}`),
    // It stays when the link goes, so that the range never follows the default route.
    `route replace unreachable ${settings.range} metric 1000 proto ${rulePriority}`,
    `link set ${hostInterface} up`,
    // An engine that masquerades its containers takes the interface's first address.
    ...addresses.map((address) => `address replace ${address}/32 dev ${hostInterface}`),
    `route replace ${settings.range} via ${own.tunnels[0]} dev ${hostInterface} onlink src ${unidentified}`,
    ...former.map((address) => `address delete ${address}/32 dev ${hostInterface}`),
    ...present.filter((guard) => !guards.includes(guard)).map((guard) => `rule delete priority ${rulePriority} ${guard}`),
  ]);
}

/** The addresses and the route go with the interface. */
export async function disconnectHost(host: Programs): Promise<void> {
  const guards = await listGuards(host);
  await host.ip([
    ...guards.map((guard) => `rule delete priority ${rulePriority} ${guard}`),
    `route flush type unreachable proto ${rulePriority}`,
  ]);
}

interface RoutingRule {
  readonly src: string;
  readonly uid_start: number;
  readonly uid_end: number;
  readonly action?: string;
}

async function listGuards(host: Programs): Promise<readonly string[]> {
  const rules = await host.list<RoutingRule>("rule", "show", "priority", rulePriority);
  return rules.filter(({ action }) => action === "prohibit").map((rule) => guardOf(rule.src, rule.uid_start, rule.uid_end));
}
