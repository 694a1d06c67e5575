/** The workloads' address on a member's machine, whose agent may dial its member on loopback, and whose own name may resolve to loopback. */
import { networkInterfaces } from "node:os";
import { isLoopback } from "@aether/core/internal/kernel/address";
import { textIn } from "@aether/system/internal/read-or-empty";
import { addressTowards } from "./addresses.ts";

type Interfaces = Readonly<
  Record<string, readonly { readonly address: string; readonly family: string; readonly internal: boolean }[] | undefined>
>;

/** The address on the route to another member, or else that of the default route. Never loopback, which no other node could reach. */
export async function findHostAddress(members: readonly string[]): Promise<string> {
  for (const member of members) {
    const address = await addressTowards([member]).catch(() => null);
    if (address !== null && !isLoopback(address)) return address;
  }
  const address = chooseOutwardAddress(textIn("/proc/net/route"), networkInterfaces());
  if (address === undefined) throw new Error("the node has no address but loopback; set AETHER_WORKLOAD_HOST for its agent");
  return address;
}

/** `routes` is /proc/net/route, with the best default route first. Without one, the first interface counts: bridges of containers come later. */
export function chooseOutwardAddress(routes: string, interfaces: Interfaces): string | undefined {
  const device = /^(\S+)\s+00000000\s+(?:\S+\s+){5}00000000\s/m.exec(routes)?.[1] ?? "";
  for (const addresses of [interfaces[device], ...Object.values(interfaces)]) {
    const usable = (addresses ?? []).filter(({ internal, address }) => !internal && !/^(?:fe80:|169\.254\.)/.test(address));
    const best = usable.find(({ family }) => family === "IPv4") ?? usable[0];
    if (best !== undefined) return best.address;
  }
  return undefined;
}
