/**
 * A reload of a container's networks makes all its interfaces anew. The container has set the addresses and routes in its VLAN itself, and
 * does not do so again.
 */
import { open } from "node:fs/promises";
import { Programs } from "../../../network/programs.ts";
import { failureMessage } from "../tool.ts";
import { vlanInterface } from "./networks.ts";

interface Link {
  readonly ifname: string;
  readonly addr_info: readonly { readonly local: string; readonly prefixlen: number; readonly scope: string }[];
}

interface Route {
  readonly dst: string;
  readonly flags?: readonly string[];
  readonly gateway?: string;
  readonly metric?: number;
  readonly protocol?: string;
  readonly table?: string;
}

/** The kernel brings these routes back by itself. */
const automaticProtocols = new Set(["kernel", "ra"]);

export class VlanSettings {
  readonly #pid: number;
  /** As commands of `ip`. They are kept until they are given back, because a reload that fails may leave no interface to read. */
  #commands: readonly string[] | null = null;

  /** `pid` is the container's first process. */
  constructor(pid: number) {
    this.#pid = pid;
  }

  /** Runs `reload`, and then gives the container its settings back, also if the reload has failed. */
  async keepThrough(reload: () => Promise<unknown>): Promise<void> {
    // Held open, because the container may end meanwhile, and its pid go to a process of the host.
    const namespace = await open(`/proc/${this.#pid}/ns/net`);
    const inside = new Programs(["nsenter", `--net=/proc/${process.pid}/fd/${namespace.fd}`]);
    try {
      await this.#reloadAndGiveBack(inside, reload);
    } finally {
      await namespace.close();
    }
  }

  async #reloadAndGiveBack(inside: Programs, reload: () => Promise<unknown>): Promise<void> {
    this.#commands ??= await readSettings(inside);
    try {
      await reload();
    } catch (error) {
      await failureMessage(this.#giveBack(inside));
      throw error;
    }
    await this.#giveBack(inside);
  }

  /** With -force, a route that is refused does not cost the later ones. */
  async #giveBack(inside: Programs): Promise<void> {
    await inside.run(["ip", "-force", "-batch", "-"], this.#commands?.map((command) => `${command}\n`).join(""));
    this.#commands = null;
  }
}

/** A container on a node without an uplink has no such interface. */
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
  return [...direct, ...indirect].map(({ dst, flags = [], gateway, metric = 0, protocol = "boot", table = "main" }) => {
    const destination = dst === "default" ? everywhere : dst;
    const via = gateway === undefined ? "" : `via ${gateway}`;
    const onlink = flags.includes("onlink") ? "onlink" : "";
    // A routing daemon knows its own routes by their protocol.
    return `route replace ${destination} ${via} dev ${vlanInterface} ${onlink} metric ${metric} proto ${protocol} table ${table}`;
  });
}
