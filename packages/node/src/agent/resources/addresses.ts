/** The address and the ports at which workloads answer. */
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { createServer, type Server } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { parseAddress } from "@aether/core/kernel/address";
import { dynamicPorts, portKey } from "@aether/core/workload-spec/needs";
import type { Template } from "@aether/core/workload-spec/spec";
import type { Task } from "../runtime/runtime.ts";

const picksMax = 200;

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
export async function lackOfPort(port: number, protocol: string, tries = 3): Promise<string | null> {
  const socket = protocol === "udp" ? createSocket("udp4").bind(port) : createServer().listen(port);
  const code = await once(socket, "listening").then(
    () => null,
    (error: NodeJS.ErrnoException) => error.code,
  );
  socket.close();
  if (code === null) return null;
  if (tries > 1) return sleep(randomInt(2, 12)).then(() => lackOfPort(port, protocol, tries - 1));
  return `port ${portKey(port, protocol)} ${code === "EACCES" ? "needs an agent that runs as root" : "is in use"}`;
}

/** A workload binds its port late, and lets go of it between runs. An abstract Unix socket keeps all agents of this computer from it. */
export class PortClaims {
  readonly #claims = new Map<number, { readonly id: string; readonly server: Server }>();

  /** Keeps those of `before` that are still free. */
  async assign(id: string, { ports }: Template, before: Task["ports"] = {}): Promise<Task["ports"]> {
    const assigned: Record<string, number> = {};
    for (const { name, protocol, host } of ports) {
      const lack = host === undefined ? null : await lackOfPort(host, protocol);
      if (lack !== null) throw new Error(lack);
      const kept = Object.hasOwn(before, name) ? before[name] : undefined;
      const isKept = kept !== undefined && this.#claims.get(kept)?.id === id && (await lackOfPort(kept, protocol)) === null;
      assigned[name] = host ?? (isKept ? kept : await this.#pick(id, protocol));
    }
    this.release(id, Object.values(assigned));
    return assigned;
  }

  async claim(id: string, port: number): Promise<boolean> {
    const server = createServer((socket) => socket.destroy())
      .listen(`\0aether-port-${port}`)
      .unref();
    const isOurs = await once(server, "listening").then(
      () => true,
      () => false,
    );
    if (isOurs) this.#claims.set(port, { id, server });
    return isOurs;
  }

  release(id: string, except: readonly number[] = []): void {
    for (const [port, claim] of this.#claims) {
      if (claim.id !== id || except.includes(port)) continue;
      claim.server.close();
      this.#claims.delete(port);
    }
  }

  async #pick(id: string, protocol: string): Promise<number> {
    for (let picks = 0; picks < picksMax; picks++) {
      const port = randomInt(...dynamicPorts);
      if ((await this.claim(id, port)) && (await lackOfPort(port, protocol, 1)) === null) return port;
    }
    throw new Error(`the node has no free port between ${dynamicPorts.join(" and ")}`);
  }
}
