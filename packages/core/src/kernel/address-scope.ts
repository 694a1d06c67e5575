/** From where a host can be reached, as far as its text tells. */
import { isLoopback, parseAddress } from "./address.ts";
import { isInSubnet, parseIp, parseSubnet } from "./ip.ts";

/** RFC 1918, RFC 6598 and RFC 4193. */
const privateRanges = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"];
const privateSubnets = privateRanges.flatMap((text) => parseSubnet(text) ?? []);

export function isPrivate(host: string): boolean {
  const ip = parseIp(host);
  return privateSubnets.some((subnet) => isInSubnet(ip, subnet));
}

/** Of "host:port". Loopback counts as private. A name may stand for either kind. */
export function addressScopeOf(address: string): "private" | "public" | "unknown" {
  const host = parseAddress(address)?.host ?? "";
  if (isPrivate(host) || isLoopback(host)) return "private";
  return parseIp(host) === null ? "unknown" : "public";
}
