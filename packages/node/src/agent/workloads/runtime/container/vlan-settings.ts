/**
 * A reload of a container's networks makes all its interfaces anew. The container has set the addresses and routes in its VLAN itself, and
 * does not do so again.
 */
import { open } from "node:fs/promises";
import { Programs } from "../../../network/programs.ts";
import { vlanInterface } from "./networks.ts";

interface Link {
  readonly ifname: string;
  readonly addr_info: readonly { readonly local: string; readonly prefixlen: number; readonly scope: string }[];
}

interface Route {
  readonly dst: string;
  readonly gateway?: string;
  readonly metric?: number;
  readonly protocol?: string;
  readonly table?: string;
}

/** The kernel brings these routes back by itself. */
const automaticProtocols = new Set(["kernel", "ra"]);

/** Runs `reload`, and then gives the container of the process `pid` its settings back, also if the reload has failed. */
export async function keepVlanSettings(pid: number, reload: () => Promise<unknown>): Promise<void> {
  // Held open, because the container may end meanwhile, and its pid go to a process of the host.
  const namespace = await open(`/proc/${pid}/ns/net`);
  try {
    const inside = new Programs(["nsenter", `--net=/proc/${process.pid}/fd/${namespace.fd}`]);
    const settings = await readSettings(inside);
    try {
      await reload();
    } finally {
      await inside.ip(settings);
    }
  } finally {
    await namespace.close();
  }
}

/** As commands of `ip`. A container on a node without an uplink has no such interface. */
async function readSettings(inside: Programs): Promise<readonly string[]> {
  const links = await inside.list<Link>("address", "show");
  const link = links.find(({ ifname }) => ifname === vlanInterface);
  if (link === undefined) return [];
  const addresses = link.addr_info
    .filter(({ scope }) => scope === "global")
    .map(({ local, prefixlen }) => `address replace ${local}/${prefixlen} dev ${vlanInterface}`);
  return [...addresses, ...(await readRoutes(inside, "-4")), ...(await readRoutes(inside, "-6"))];
}

async function readRoutes(inside: Programs, family: "-4" | "-6"): Promise<readonly string[]> {
  const all = await inside.list<Route>(family, "route", "show", "table", "all", "dev", vlanInterface);
  const routes = all.filter(({ protocol = "" }) => !automaticProtocols.has(protocol));
  // A gateway must be reachable before a route can name it.
  const direct = routes.filter(({ gateway }) => gateway === undefined);
  const indirect = routes.filter(({ gateway }) => gateway !== undefined);
  const everywhere = family === "-4" ? "0.0.0.0/0" : "::/0";
  return [...direct, ...indirect].map(({ dst, gateway, metric = 0, table = "main" }) => {
    const destination = dst === "default" ? everywhere : dst;
    const via = gateway === undefined ? "" : `via ${gateway}`;
    return `route replace ${destination} ${via} dev ${vlanInterface} metric ${metric} table ${table}`;
  });
}
