/**
 * The host's end of the link to its router. The whole range is routed there, from the unidentified address, so no packet for an instance
 * can leave by the default route. Only root may send from the node's reserved addresses, which routers trust.
 */
import { sharedAddresses } from "@aether/core/internal/network/addressing/blocks";
import type { NetworkPlan } from "../ports.ts";
import type { Programs } from "../programs.ts";
import { hostInterface } from "../router/names.ts";

/** Marks the routing rules, so that they are found without knowing the addresses. They come before the main table's, 32766. */
const rulePriority = "112";
const allButRoot = "1-4294967294";

/** It can be repeated, and then brings back what another program has removed. */
export async function connectHost(host: Programs, { own, settings }: NetworkPlan): Promise<void> {
  const { unidentified } = sharedAddresses(settings.range);
  const reserved = [own.agent, own.entrance, own.direct];
  const guarded = await listGuarded(host);
  await host.ip([
    ...reserved
      .filter((address) => !guarded.includes(address))
      .map((address) => `rule add priority ${rulePriority} from ${address} uidrange ${allButRoot} prohibit`),
    `link set ${hostInterface} up`,
    // An engine that masquerades its containers takes the interface's first address.
    ...[unidentified, ...reserved].map((address) => `address replace ${address}/32 dev ${hostInterface}`),
    `route replace ${settings.range} via ${own.tunnels[0]} dev ${hostInterface} onlink src ${unidentified}`,
  ]);
}

/** The addresses and the route go with the interface. Forwarding stays on, since container engines may rely on it by now. */
export async function disconnectHost(host: Programs): Promise<void> {
  const guarded = await listGuarded(host);
  await host.ip(guarded.map((address) => `rule delete priority ${rulePriority} from ${address} uidrange ${allButRoot} prohibit`));
}

async function listGuarded(host: Programs): Promise<readonly string[]> {
  const rules = await host.list<{ readonly src: string; readonly action?: string }>("rule", "show", "priority", rulePriority);
  return rules.filter(({ action }) => action === "prohibit").map(({ src }) => src);
}
