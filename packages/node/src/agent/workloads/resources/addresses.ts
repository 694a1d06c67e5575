/**
 * The address and the ports at which workloads answer.
 * A claim reserves a dynamic port for one task of this computer. A hold keeps a port that a task has given up from other workloads for some
 * minutes, because nodes with an old view may still send traffic to it (port-holds.ts).
 */
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { createServer, type Server } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Horizon } from "@aether/core/internal/cluster/agent-protocol/frames";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { fixedPortKey, fixedPortKeys, parsePortKey, portsOverlap } from "@aether/core/internal/workloads/spec/fixed-ports";
import { dynamicPorts, portKey } from "@aether/core/internal/workloads/spec/needs";
import { hasContainerNetwork } from "@aether/core/internal/workloads/spec/privileges";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { Task } from "../runtime/runtime.ts";
import type { PortHolds, PortUser } from "./port-holds.ts";

const picksMax = 200;
const dnsPort = 53;
const firstEphemeralPort = 32_768;

/** This machine's address on its route to the first of these members that has one. Connecting a UDP socket sends nothing. */
export async function addressTowards(members: readonly string[]): Promise<string> {
  for (const { host, port } of members.flatMap((member) => parseAddress(member) ?? [])) {
    const found = await lookup(host, { order: "ipv4first" }).catch(() => null);
    if (found === null) continue;
    const socket = createSocket(found.family === 6 ? "udp6" : "udp4");
    socket.connect(port, found.address);
    const address = await once(socket, "connect").then(
      () => socket.address().address,
      () => null,
    );
    socket.close();
    if (address !== null) return address.replace(/%.*/, "");
  }
  throw new Error("the node has no route to a member; set AETHER_WORKLOAD_HOST for its agent");
}

/** Why a workload could not listen there, or null. Other agents of this computer may be trying the same port at this moment. */
export async function lackOfPort(port: number, protocol: string, tries = 3, host?: string): Promise<string | null> {
  const socket = protocol === "udp" ? createSocket("udp4").bind(port, host) : createServer().listen(port, host);
  const code = await once(socket, "listening").then(
    () => null,
    (error: NodeJS.ErrnoException) => error.code,
  );
  socket.close();
  if (code === null) return null;
  if (tries > 1) return sleep(randomInt(2, 12)).then(() => lackOfPort(port, protocol, tries - 1, host));
  return `port ${portKey(port, protocol)} ${code === "EACCES" ? "needs an agent that runs as root" : "is in use"}`;
}

/**
 * The same for a fixed port or range, such as "53/udp", that is published at the node's address. The agent's resolver and systemd-resolved
 * have port 53 at addresses of their own, where they are in nobody's way. A DNS server that would be also answers at 127.0.0.1.
 */
export async function lackOfPublishedPort(key: string): Promise<string | null> {
  const { first, last, protocol } = parsePortKey(key);
  if (first === last) return lackOfPort(first, protocol, undefined, first === dnsPort ? "127.0.0.1" : undefined);
  const taken = listOpenPorts(protocol).find((port) => port >= first && port <= last);
  return taken === undefined ? null : `port ${portKey(taken, protocol)} is in use`;
}

async function lackOfFixedPort(template: Template, port: Template["ports"][number]): Promise<string | null> {
  if (port.host === undefined) return null;
  return hasContainerNetwork(template) ? lackOfPublishedPort(fixedPortKey(port) ?? "") : lackOfPort(port.host, port.protocol);
}

/** Those at which a program listens on all addresses, from proc_net(5). A UDP socket at an ephemeral port is some client's. */
function listOpenPorts(protocol: "tcp" | "udp"): readonly number[] {
  const sockets = textIn(`/proc/net/${protocol}`) + textIn(`/proc/net/${protocol}6`);
  const ports = Array.from(sockets.matchAll(/: 0+:(\w{4}) 0+:0000 (?:0A|07) /g), ([, hex = ""]) => Number.parseInt(hex, 16));
  return ports.filter((port) => protocol === "tcp" || port < firstEphemeralPort);
}

/** Stands for the task's id in the claim on a port that no task has, but that is still held (port-holds.ts). */
const nobody = "";

/**
 * Reserves ports for tasks. A workload binds its port late, and lets go of it between runs. So the claim is an abstract Unix socket named after
 * the port, which keeps all agents of this computer from giving the port to another task.
 */
export class PortClaims {
  readonly #claims = new Map<number, { id: string; readonly server: Server }>();
  readonly #ranges = new Map<string, readonly string[]>();
  readonly #holds: PortHolds | undefined;
  readonly #draw: () => number;

  constructor(holds?: PortHolds, draw = () => randomInt(...dynamicPorts)) {
    this.#holds = holds;
    this.#draw = draw;
  }

  /** Loads the holds, and claims their ports. Call it after the tasks of an earlier agent have got their claims back. */
  async open(): Promise<void> {
    await this.#holds?.load();
    for (const port of this.#holds?.ports ?? []) if (!this.#claims.has(port)) await this.claim(nobody, port);
  }

  async close(): Promise<void> {
    for (const { server } of this.#claims.values()) server.close();
    this.#claims.clear();
    await this.#holds?.close();
  }

  /**
   * Gives the task a number for each port of its template. It keeps those of `before` that are still free, and holds those that it gives up.
   * A port with `host` is fixed at that number; if it cannot be had, this throws. `user` says whose the ports are.
   */
  async assign(id: string, template: Template, before: Task["ports"], user: PortUser): Promise<Task["ports"]> {
    const { ports, vm } = template;
    // A bridged machine has its ports at its own address.
    if (vm?.network !== undefined) return {};
    const assigned: Record<string, number> = {};
    this.#keepRanges(id, ports);
    for (const port of ports) {
      const { name, protocol, host } = port;
      const kept = Object.hasOwn(before, name) ? before[name] : undefined;
      const holdObstacle = host === undefined || host === kept ? null : this.#holds?.obstacle(user, host);
      const whyUnavailable = holdObstacle ?? (await lackOfFixedPort(template, port));
      if (whyUnavailable !== null) throw new Error(whyUnavailable);
      const isKept = kept !== undefined && this.#claims.get(kept)?.id === id && (await lackOfPort(kept, protocol)) === null;
      const own = this.#holds?.ownedBy(user, name) ?? [];
      assigned[name] = host ?? (isKept ? kept : await this.#pick(id, protocol, own));
    }
    await this.hold(user, Object.fromEntries(Object.entries(before).filter(([name, port]) => assigned[name] !== port)));
    this.#releaseClaims(id, Object.values(assigned));
    return assigned;
  }

  /** For a task of an earlier agent. */
  async adopt({ id, ports, template }: Task): Promise<void> {
    this.#keepRanges(id, template.ports);
    for (const port of Object.values(ports)) await this.claim(id, port);
  }

  /** Keeps the dynamic ports of other tasks out of this one's ranges, to which the kernel would send their traffic. */
  #keepRanges(id: string, ports: Template["ports"]): void {
    const ranges = fixedPortKeys(ports.filter(({ through }) => through !== undefined));
    if (ranges.length > 0) this.#ranges.set(id, ranges);
    else this.#ranges.delete(id);
  }

  /** Returns false if the port is claimed already, by this agent or another. */
  async claim(id: string, port: number): Promise<boolean> {
    const server = createServer((socket) => socket.destroy())
      .listen(`\0aether-port-${port}`)
      .unref();
    const isOurs = await succeeds(once(server, "listening"));
    if (isOurs) this.#claims.set(port, { id, server });
    return isOurs;
  }

  /** Holds ports that a task gives up. Call it before `release`, which keeps the claim of a held port. */
  async hold(user: PortUser, ports: Task["ports"]): Promise<void> {
    await this.#holds?.hold(user, ports);
  }

  /** Call it with each confirmed heartbeat. It releases the claims of ports whose hold has ended. */
  confirm(horizon: Horizon | undefined): void {
    if (this.#holds?.confirm(horizon) === true) this.release(nobody);
  }

  release(id: string): void {
    this.#ranges.delete(id);
    this.#releaseClaims(id, []);
  }

  #releaseClaims(id: string, except: readonly number[]): void {
    for (const [port, claim] of this.#claims) {
      if (claim.id !== id || except.includes(port)) continue;
      claim.id = nobody;
      if (this.#holds?.has(port) === true) continue;
      claim.server.close();
      this.#claims.delete(port);
    }
  }

  /** Claims a dynamic port: one of `own`, which are held for this very workload, or else a random one that is neither held nor in use. */
  async #pick(id: string, protocol: string, own: readonly number[]): Promise<number> {
    for (const port of own) {
      const claim = this.#claims.get(port);
      if (claim?.id !== nobody) continue;
      claim.id = id;
      if ((await lackOfPort(port, protocol, 1)) === null) return port;
    }
    for (let picks = 0; picks < picksMax; picks++) {
      const port = this.#draw();
      if (this.#holds?.has(port) === true) continue;
      if ([...this.#ranges.values()].flat().some((range) => portsOverlap(range, portKey(port, protocol)))) continue;
      if ((await this.claim(id, port)) && (await lackOfPort(port, protocol, 1)) === null) return port;
    }
    const held = this.#holds?.ports.length ?? 0;
    const why = held === 0 ? "" : `; ${held} are held for earlier workloads: ${this.#holds?.advice}`;
    throw new Error(`the node has no free port between ${dynamicPorts.join(" and ")}${why}`);
  }
}
