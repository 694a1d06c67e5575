/** The settings of an entrance: the flags, else what it has, else the defaults of its kind of cluster. */
import { isIP } from "node:net";
import type { EntranceSettings } from "@aether/core/entrance/settings";
import type { Invocation } from "../shell/command.ts";
import { usage } from "../shell/failure.ts";

export { localDefaults } from "../provision/member-entrances.ts";

export const machineDefaults: EntranceSettings = { address: "0.0.0.0", httpPort: 80, httpsPort: 443, proxy: "auto" };

export function withFlags(call: Invocation, { virtual: before, ...base }: EntranceSettings): EntranceSettings {
  checkFlags(call);
  const proxy = (["auto", "haproxy", "builtin"] as const).find((kind) => kind === (call.text("proxy") ?? base.proxy));
  if (proxy === undefined) throw usage("--proxy must be auto, haproxy or builtin", "auto takes HAProxy if it is installed");
  const named = call.texts("load-balancer");
  const loadBalancers = named.length === 0 ? (base.loadBalancers ?? []) : named.filter((name) => name !== "none");
  const settings = {
    address: call.text("address") ?? base.address,
    httpPort: call.integer("http-port") ?? base.httpPort,
    httpsPort: call.integer("https-port") ?? base.httpsPort,
    proxy,
    ...(loadBalancers.length > 0 && { loadBalancers }),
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

function checkFlags(call: Invocation): void {
  if (isIP(call.text("address") ?? "::") === 0) throw usage("--address is no IP address", "for example --address 10.0.0.7");
  const virtual = call.text("virtual-address") ?? "none";
  if (virtual !== "none" && isIP(virtual) !== 4)
    throw usage("--virtual-address is no IPv4 address", "name a free one of the entrances' network, or none");
  for (const [flag, max] of Object.entries({ "http-port": 65_535, "https-port": 65_535, "router-id": 255 })) {
    const value = call.integer(flag) ?? 1;
    if (value < 1 || value > max) throw usage(`--${flag} must be from 1 to ${max}`, "see: aether entrance open --help");
  }
}
