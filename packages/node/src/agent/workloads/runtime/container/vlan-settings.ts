/**
 * A reload of a container's networks makes all its interfaces anew. The container has set the addresses and routes in its VLAN itself, and
 * does not do so again, and a DHCP client's socket is bound to the old interface. So that interface has another name during the reload,
 * and then takes the place of the new one. podman only logs that it has found none to delete.
 */
import { open } from "node:fs/promises";
import { Programs } from "../../../network/programs.ts";
import { failureMessage } from "../tool.ts";
import { vlanInterface } from "./networks.ts";

interface Link {
  readonly ifindex: number;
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

interface Settings {
  readonly ifindex: number;
  /** Of `ip`. An interface that goes down loses its routes and its IPv6 addresses. */
  readonly commands: readonly string[];
}

/** The kernel brings these routes back by itself. */
const automaticProtocols = new Set(["kernel", "ra"]);

export class VlanSettings {
  readonly #pid: number;
  /** They are kept until they are given back, because a failure may leave no interface to read. */
  #settings: Settings | null = null;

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
    this.#settings ??= await readSettings(inside);
    const settings = this.#settings;
    if (settings === null) {
      await reload();
      return;
    }
    try {
      await setAside(inside, settings);
      await reload();
    } catch (error) {
      await failureMessage(this.#giveBack(inside, settings));
      throw error;
    }
    await this.#giveBack(inside, settings);
  }

  /** With -force, a route that is refused does not cost the later ones. */
  async #giveBack(inside: Programs, settings: Settings): Promise<void> {
    await putBack(inside, settings);
    await inside.run(["ip", "-force", "-batch", "-"], settings.commands.map((command) => `${command}\n`).join(""));
    this.#settings = null;
  }
}

const listLinks = (inside: Programs): Promise<readonly Link[]> => inside.list<Link>("address", "show");
const hasVlanName = ({ ifname }: Link): boolean => ifname === vlanInterface;
/** With the index, because an agent that was killed during a reload may have left such an interface. */
const asideNameOf = ({ ifindex }: Settings): string => `aside${ifindex}`;

/** The interface must be down, because podman gives the new one the same MAC address. */
async function setAside(inside: Programs, settings: Settings): Promise<void> {
  const link = (await listLinks(inside)).find(hasVlanName);
  if (link?.ifindex !== settings.ifindex) return;
  await inside.ip([`link set dev ${vlanInterface} down`, `link set dev ${vlanInterface} name ${asideNameOf(settings)}`]);
}

async function putBack(inside: Programs, settings: Settings): Promise<void> {
  const links = await listLinks(inside);
  const asideName = asideNameOf(settings);
  if (links.some(({ ifname }) => ifname === asideName)) {
    const deletion = links.some(hasVlanName) ? [`link delete dev ${vlanInterface}`] : [];
    await inside.ip([...deletion, `link set dev ${asideName} name ${vlanInterface}`]);
  }
  await inside.ip([`link set dev ${vlanInterface} up`]);
}

/** Null for a container on a node without an uplink, which has no such interface. */
async function readSettings(inside: Programs): Promise<Settings | null> {
  const link = (await listLinks(inside)).find(hasVlanName);
  if (link === undefined) return null;
  const addresses = link.addr_info
    .filter(({ scope }) => scope === "global")
    .map(({ local, prefixlen }) => `address replace ${local}/${prefixlen} dev ${vlanInterface}`);
  const routes = [...(await readRoutes(inside, "-4")), ...(await readRoutes(inside, "-6"))];
  return { ifindex: link.ifindex, commands: [...addresses, ...routes] };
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
