/**
 * Changes the mode of a running bond. The kernel takes a new mode only while the bond is down and has no ports (bond_options.c), and
 * `networkctl reload` ignores one. So one `ip -batch` takes the bond apart, and puts back what that removes.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { FlipMode } from "@aether/core/internal/sites/bond-flip/protocol";
import { listFolder, readIfThere } from "@aether/system/internal/durable-file";
import { runTool, toolEnvironment } from "../../workloads/runtime/tool.ts";

/** As `ip -json address show` prints it. */
export interface Device {
  readonly ifname: string;
  readonly address: string;
  readonly addr_info: readonly {
    readonly family?: string;
    readonly local?: string;
    readonly prefixlen?: number;
    readonly scope?: string;
    readonly dynamic?: boolean;
  }[];
}

export interface BondSetup {
  /** The bond, and then the VLANs and bridges on it. */
  readonly devices: readonly Device[];
  readonly routes: readonly string[];
}

export interface ModeChange {
  readonly bond: string;
  readonly ports: readonly string[];
  readonly mode: FlipMode;
  readonly primary: string | null;
  /** To put back besides those that are there: an earlier change may have lost some. */
  readonly routes: readonly string[];
}

/** A daemon of rapid STP makes `stp_state` 2, and does not wait out the delay. */
const kernelStp = 1;

const ip = (...words: readonly string[]): Promise<string> => runTool("ip", words, { timeout: 30_000 });

export async function readDevices(bond: string): Promise<readonly Device[]> {
  const names = new Set([bond]);
  for (const name of names)
    for (const entry of await listFolder(`/sys/class/net/${name}`))
      if (entry.startsWith("upper_")) names.add(entry.slice("upper_".length));
  const all = JSON.parse(await ip("-json", "address", "show")) as readonly Device[];
  return [...names].flatMap((name) => all.filter(({ ifname }) => ifname === name));
}

/** The static routes over these devices, as `ip route append` takes them. The kernel and routing daemons put back their own. */
export async function readRoutes(devices: readonly Device[]): Promise<readonly string[]> {
  const routesOf = (family: string) => ip("-oneline", family, "route", "show", "table", "all");
  const [v4, v6] = await Promise.all([routesOf("-4"), routesOf("-6").catch(() => "")]);
  return `${v4}\n${v6.replaceAll(/^default /gm, "::/0 ")}`
    .split("\n")
    .map((line) => `${line.replaceAll(/[\\\s]+/g, " ").trim()} `)
    .filter(
      (line) => devices.some(({ ifname }) => line.includes(` dev ${ifname} `)) && !/ proto (?!static |dhcp |boot )/.test(line),
    )
    .map((line) => line.replaceAll(/ (?:linkdown|dead|(?:rt_)?(?:offload|trap)|expires \S+)(?= )/g, "").trim());
}

/**
 * Throws if a bridge would outlast the link's timeout. Under STP a port that gets its link back listens and then learns, each for the forward
 * delay (br_stp_timer.c). Such a flip could only fail, and its way back would block the port once more.
 */
export async function checkBridges(root: string, names: readonly string[], linkTimeoutMs: number): Promise<void> {
  for (const name of names) {
    const read = async (file: string) => Number(await readIfThere(join(root, "sys/class/net", name, "bridge", file)));
    // The delay is in hundredths of a second.
    const blockedMs = (await read("stp_state")) === kernelStp ? 2 * 10 * (await read("forward_delay")) : 0;
    if (blockedMs >= linkTimeoutMs)
      throw new Error(
        `the bridge ${name} runs STP, and would pass nothing for ${blockedMs / 1_000} s; switch STP off, or raise --link-timeout`,
      );
  }
}

/** The device by which packets from `own` to `peer` leave. */
export async function deviceTowards(own: string, peer: string): Promise<string> {
  return / dev (\S+)/.exec(await ip("route", "get", peer, "from", own))?.[1] ?? "no device";
}

/**
 * Starts `ip`, and returns the function that gives it its commands, which resolves with its complaints. A flip then costs no start of a
 * program, and runs to its end if the caller is killed. `-force` goes on after a command that fails, so that the bond comes up again.
 */
export async function prepareChange(change: ModeChange): Promise<() => Promise<string>> {
  const devices = await readDevices(change.bond);
  return prepareBatch(batchLines(change, { devices, routes: [...new Set([...(await readRoutes(devices)), ...change.routes])] }));
}

/** Resolves with the complaints of `ip`. */
export const addRoutes = async (routes: readonly string[]): Promise<string> => (await prepareBatch(routeLines(routes)))();

async function prepareBatch(lines: readonly string[]): Promise<() => Promise<string>> {
  const child = spawn("ip", ["-force", "-batch", "-"], {
    env: toolEnvironment(),
    detached: true,
    stdio: ["pipe", "ignore", "pipe"],
  });
  await once(child, "spawn");
  child.stdin.on("error", () => undefined);
  const complaints = text(child.stderr);
  return () => {
    child.stdin.end(`${lines.join("\n")}\n`);
    return complaints;
  };
}

export function batchLines({ bond, ports, mode, primary }: ModeChange, { devices, routes }: BondSetup): readonly string[] {
  const [own] = devices;
  if (own === undefined) throw new Error(`${bond} does not exist`);
  // The first port becomes the active one, before the primary can be named.
  const ordered = ports.toSorted((a, b) => Number(b === primary) - Number(a === primary));
  const up = `link set dev ${bond} up`;
  const addPorts = ordered.map((port) => `link set dev ${port} master ${bond}`);
  return [
    `link set dev ${bond} down`,
    ...ports.flatMap((port) => [`link set dev ${port} nomaster`, `link set dev ${port} down`]),
    `link set dev ${bond} type bond mode ${mode}`,
    // A bond that has lost its last port draws a new address.
    `link set dev ${bond} address ${own.address}`,
    // Up before it gets its ports. Linux announces the link of a bond that is down up to a second late (linkwatch_urgent_event in
    // link_watch.c), and systemd-networkd waits for that with the addresses. But under LACP the first port starts a timer of 8 s in which no
    // port carries packets, and only coming up cuts that short (bond_3ad_initiate_agg_selection in bond_3ad.c).
    ...(mode === "802.3ad" ? [...addPorts, up] : [up, ...addPorts]),
    ...(mode === "active-backup" && primary !== null ? [`link set dev ${bond} type bond primary ${primary}`] : []),
    // A device that goes down keeps its IPv4 addresses, and loses those of IPv6 and all routes.
    ...devices.flatMap(({ ifname, addr_info }) =>
      addr_info
        .filter(({ family, scope, dynamic }) => family === "inet6" && scope === "global" && dynamic !== true)
        .map(({ local, prefixlen }) => `address replace ${local}/${prefixlen} dev ${ifname} nodad`),
    ),
    ...routeLines(routes),
  ];
}

/** A route with a gateway follows the one that leads to the gateway. */
const routeLines = (routes: readonly string[]): readonly string[] =>
  routes.toSorted((a, b) => Number(a.includes(" via ")) - Number(b.includes(" via "))).map((route) => `route append ${route}`);
