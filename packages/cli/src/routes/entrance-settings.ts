/** The settings of an entrance: the flags, else what it has, else the defaults of its kind of cluster. */
import type { EntranceSettings } from "@aether/core/entrance/settings";
import { obstacleAt } from "@aether/node/agent/entrance/free-port";
import type { Invocation } from "../shell/command.ts";
import { exit, Failure, usage } from "../shell/failure.ts";

export const machineDefaults: EntranceSettings = { address: "0.0.0.0", httpPort: 80, httpsPort: 443, proxy: "auto" };

const portsTried = 100;

export function withFlags(call: Invocation, { virtual: before, ...base }: EntranceSettings): EntranceSettings {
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

/** The nodes share this computer and may lack root. Each gets a loopback address, so that all can have the same ports. */
export async function localDefaults(others: readonly EntranceSettings[]): Promise<EntranceSettings> {
  let last = 1;
  while (others.some(({ address }) => address === `127.0.0.${last}`)) last++;
  const address = `127.0.0.${last}`;
  const firstFree = async (from: number): Promise<number> => {
    for (let port = from; port < from + portsTried; port++) if ((await obstacleAt(address, port)) === null) return port;
    throw new Failure(exit.failed, `${address} has no free port from ${from} on`, "name two with --http-port and --https-port");
  };
  const { httpPort = 8_080, httpsPort = 8_443 } = others.find((other) => other.address.startsWith("127.")) ?? {};
  return { address, httpPort: await firstFree(httpPort), httpsPort: await firstFree(httpsPort), proxy: "auto" };
}
