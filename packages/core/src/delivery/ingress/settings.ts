/** What an operator sets of an entrance, and what its agent says of it. */
import * as Schema from "effect/Schema";
import { parseAddress } from "../../kernel/address.ts";
import { between, listOf, matching, text } from "../../kernel/fields.ts";
import { headerBytesRange, limitMsRange, trustedProxiesMax } from "./bounds.ts";
import { hostDefaults } from "./defaults.ts";

const ipv4 = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)\.){3}(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)$/;

export const isIpAddress = (host: string): boolean =>
  ipv4.test(host) || (host.includes(":") && parseAddress(`[${host}]:1`) !== null);

export const IpAddress = Schema.String.check(
  Schema.makeFilter((host) => (isIpAddress(host) ? undefined : "Expected an IP address")),
);
export const Port = between(1, 65_535);
export const proxyKinds = ["haproxy", "builtin"] as const;
export type ProxyKind = (typeof proxyKinds)[number];

/**
 * A floating IP address: one healthy entrance holds it, among those that name it. `interface` defaults to the one whose network contains
 * the address.
 */
export const VirtualAddress = Schema.Struct({
  address: matching(ipv4, "an IPv4 address"),
  interface: Schema.optionalKey(matching(/^[A-Za-z0-9][A-Za-z0-9._-]{0,14}$/, "the name of a network interface")),
  routerId: between(1, 255),
});
export type VirtualAddress = typeof VirtualAddress.Type;

/** On AWS the ARN of a target group. */
export const BalancerName = matching(/^[!-~]{1,256}$/, "1 to 256 characters without spaces");

/** An IP address, or a network as ADDRESS/BITS. */
export function isNetwork(network: string): boolean {
  const [, address = "", bits = "0"] = /^([\d.]+|[\dA-Fa-f:]+)(?:\/(0|[1-9]\d{0,2}))?$/.exec(network) ?? [];
  return isIpAddress(address) && Number(bits) <= (address.includes(":") ? 128 : 32);
}
export const Network = Schema.String.check(
  Schema.makeFilter((network) => (isNetwork(network) ? undefined : "Expected an IP address, or a network such as 10.0.0.0/8")),
);

const LimitMs = Schema.optionalKey(between(...limitMsRange));
/** The limits that differ from `defaultLimits`. */
const OwnLimits = Schema.Struct({
  headerBytes: Schema.optionalKey(between(...headerBytesRange)),
  connectMs: LimitMs,
  headerMs: LimitMs,
  keepAliveMs: LimitMs,
  queueMs: LimitMs,
  silenceMs: LimitMs,
  tunnelMs: LimitMs,
});

export const EntranceSettings = Schema.Struct({
  /** It listens here. "0.0.0.0" and "::" mean everywhere. "0.0.0.0" includes IPv6 only for an entrance with `ipv6`, where the host has it. */
  address: IpAddress,
  httpPort: Port,
  httpsPort: Port,
  /** `auto`: the built-in proxy on a local cluster, and HAProxy on any other. */
  proxy: Schema.Literals(["auto", ...proxyKinds]),
  virtual: Schema.optionalKey(VirtualAddress),
  /** Existing load balancers of the cloud. The leader adds this entrance's machine to their targets. */
  loadBalancers: Schema.optionalKey(listOf(BalancerName, 8)),
  /** The networks whose forwarding headers the entrance trusts. It replaces those of all other clients. */
  trustedProxies: Schema.optionalKey(listOf(Network, trustedProxiesMax)),
  /** Each connection of a trusted proxy begins with the PROXY protocol. */
  proxyProtocol: Schema.optionalKey(Schema.Literal(true)),
  limits: Schema.optionalKey(OwnLimits),
});
export type EntranceSettings = typeof EntranceSettings.Type;

/** Such an entrance must not serve a route whose TLS the load balancer terminates. `trustReason` tells why. */
export const distrustsItsBalancer = ({ loadBalancers = [], trustedProxies = [] }: EntranceSettings): boolean =>
  loadBalancers.length > 0 && trustedProxies.length === 0;
export const trustReason = "or allow lists would see the load balancer's address, and redirects to HTTPS would never end";

export const defaultSettings: EntranceSettings = hostDefaults;

export const faultCharsMax = 500;

export const EntranceReport = Schema.Struct({
  /** `waiting`: no proxy runs, for lack of a lease or because the node is drained. */
  phase: Schema.Literals(["serving", "waiting", "failed", "closed"]),
  proxy: Schema.NullOr(Schema.Literals(proxyKinds)),
  /** The IP address at which others reach it. */
  host: matching(/^[0-9A-Fa-f.:]{0,45}$/, "an IP address"),
  /** What does not work, for people. */
  message: text(faultCharsMax),
});
export type EntranceReport = typeof EntranceReport.Type;

/** Under "entrance/NODE" in that node's view. */
export interface EntranceView extends EntranceSettings {
  readonly closing: boolean;
  /** Index of the entry that last opened it. */
  readonly opened: number;
  /** The proxy keeps running after the agent's lease has ended. */
  readonly lasting?: true;
  /** Its address 0.0.0.0 includes IPv6. */
  readonly ipv6?: true;
}
