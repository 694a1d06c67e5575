/** The settings of an entrance: the flags, else what it has, else the defaults of its kind of cluster. */
import { isIP } from "node:net";
import { defaultLimits } from "@aether/core/internal/delivery/ingress/limits";
import { headerBytesRange, limitMsRange, trustedProxiesMax } from "@aether/core/internal/delivery/ingress/bounds";
import { isNetwork, type EntranceSettings } from "@aether/core/internal/delivery/ingress/settings";
import { parseBytes } from "@aether/core/internal/kernel/text/parse-amount";
import { obstacleAt } from "@aether/node/internal/agent/helper-process/free-port";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { localSettingsBeside } from "@aether/core/internal/delivery/ingress/defaults";

const portsTried = 100;

/** The defaults of a local cluster, on ports that are free. */
export async function localDefaults(others: readonly EntranceSettings[]): Promise<EntranceSettings> {
  const { address, httpPort, httpsPort } = localSettingsBeside(others);
  const firstFree = async (from: number): Promise<number> => {
    for (let port = from; port < from + portsTried; port++) if ((await obstacleAt(address, port)) === null) return port;
    throw new Failure(exit.failed, `${address} has no free port from ${from} on`, "name two with --http-port and --https-port");
  };
  return { address, httpPort: await firstFree(httpPort), httpsPort: await firstFree(httpsPort), proxy: "auto" };
}

export function withFlags(call: Invocation, { virtual: before, ...base }: EntranceSettings): EntranceSettings {
  checkFlags(call);
  const proxy = (["auto", "haproxy", "builtin"] as const).find((kind) => kind === (call.text("proxy") ?? base.proxy));
  if (proxy === undefined) throw usage("--proxy must be auto, haproxy or builtin", "auto is HAProxy, except on a local cluster");
  const named = call.texts("load-balancer");
  const loadBalancers = named.length === 0 ? (base.loadBalancers ?? []) : named.filter((name) => name !== "none");
  const settings = {
    address: call.text("address") ?? base.address,
    httpPort: call.integer("http-port") ?? base.httpPort,
    httpsPort: call.integer("https-port") ?? base.httpsPort,
    proxy,
    ...(loadBalancers.length > 0 && { loadBalancers }),
    ...parseTrustFlags(call, base),
    ...parseLimitFlags(call, base),
  };
  const address = call.text("virtual-address") ?? before?.address ?? "none";
  if (address === "none") {
    if ((call.text("interface") ?? call.integer("router-id")) === undefined) return settings;
    throw usage("--interface and --router-id belong to a virtual address", "add --virtual-address IP");
  }
  const kept = address === before?.address ? before : undefined;
  const device = call.text("interface") ?? kept?.interface;
  const routerId = call.integer("router-id") ?? kept?.routerId ?? (Number(address.split(".")[3]) || 255);
  return { ...settings, virtual: { address, routerId, ...(device !== undefined && { interface: device }) } };
}

function parseTrustFlags(call: Invocation, base: EntranceSettings): Pick<EntranceSettings, "trustedProxies" | "proxyProtocol"> {
  const named = call.texts("trusted-proxy").flatMap((list) => list.split(",").map((network) => network.trim()));
  const trustedProxies = named.length === 0 ? base.trustedProxies : [...new Set(named)].filter((network) => network !== "none");
  const wrong = trustedProxies?.find((network) => !isNetwork(network));
  if (wrong !== undefined)
    throw usage(
      `--trusted-proxy ${JSON.stringify(wrong)} is no IP address or network`,
      "for example --trusted-proxy 10.0.0.0/24",
    );
  if ((trustedProxies?.length ?? 0) > trustedProxiesMax)
    throw usage(`an entrance trusts at most ${trustedProxiesMax} networks`, "name wider ones");
  const protocol = call.text("proxy-protocol") ?? (base.proxyProtocol ? "on" : "off");
  if (protocol !== "on" && protocol !== "off") throw usage("--proxy-protocol must be on or off", "on takes versions 1 and 2");
  return { ...(trustedProxies && { trustedProxies }), ...(protocol === "on" && { proxyProtocol: true }) };
}

export const timeFlags = {
  "connect-timeout": "connectMs",
  "header-timeout": "headerMs",
  "keep-alive-timeout": "keepAliveMs",
  "queue-timeout": "queueMs",
  "idle-timeout": "silenceMs",
  "websocket-timeout": "tunnelMs",
} as const;

/** Only limits that differ from their defaults are stored. */
function parseLimitFlags(call: Invocation, base: EntranceSettings): Pick<EntranceSettings, "limits"> {
  const limits = { ...defaultLimits, ...base.limits };
  const size = call.text("max-header-size");
  if (size !== undefined) limits.headerBytes = parseBytes(size);
  if (!isWithin(limits.headerBytes, headerBytesRange))
    throw usage("--max-header-size must be from 4KiB to 256KiB", "for example --max-header-size 64KiB");
  for (const [flag, key] of Object.entries(timeFlags)) {
    limits[key] = call.duration(flag) ?? limits[key];
    if (!isWithin(limits[key], limitMsRange)) throw usage(`--${flag} must be from 100ms to 7 days`, `for example --${flag} 90s`);
  }
  const own = Object.entries(limits).filter(([key, value]) => value !== defaultLimits[key as keyof typeof limits]);
  return own.length === 0 ? {} : { limits: Object.fromEntries(own) };
}

const isWithin = (value: number, [min, max]: readonly [number, number]): boolean => value >= min && value <= max;

function checkFlags(call: Invocation): void {
  if (isIP(call.text("address") ?? "::") === 0) throw usage("--address is no IP address", "for example --address 10.0.0.7");
  const virtual = call.text("virtual-address") ?? "none";
  if (virtual !== "none" && isIP(virtual) !== 4)
    throw usage("--virtual-address is no IPv4 address", "name a free one of the entrances' network, or none");
  for (const [flag, max] of Object.entries({ "http-port": 65_535, "https-port": 65_535, "router-id": 255 })) {
    const value = call.integer(flag) ?? 1;
    if (value < 1 || value > max) throw usage(`--${flag} must be from 1 to ${max}`, "see: aether ingress open --help");
  }
}
