/** The relay: it listens at a node's lasting addresses, and passes connections on to instances. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { BlockList, createServer, isIPv6 } from "node:net";
import { isLoopback } from "@aether/core/internal/kernel/address";
import { relayMarks } from "../../../old-data/helper-marks.ts";
import { controlSocket, serveControlSocket, tableFile } from "../../../helper-process/control-socket.ts";
import { listenFault } from "../../../helper-process/free-port.ts";
import { trafficSocket, type Forward, type RelayTable } from "../table.ts";
import { Connection, socketOptions, type Count } from "./connection.ts";
import { Counters } from "./counters.ts";
import { relayDatagrams } from "./datagrams.ts";
import { RoleAddress } from "./role-address.ts";
import { Targets } from "./targets.ts";

/** For each port, so that one workload cannot use up the descriptors of all. */
const connectionsMax = 16_384;
const pollMs = 1_000;

/**
 * The relay's main function; it runs in the relay's folder. Each connection to the control socket makes it read its table again, and is
 * answered with its faults. The table is a file, so the relay can restart without an agent. Resolves when the agent's data folder is gone.
 */
export async function serveRelay(): Promise<void> {
  const relay = new Relay();
  const read = () => JSON.parse(readFileSync(tableFile, "utf8")) as RelayTable;
  const { dataDir, forwards } = read();
  let applied = relay.apply(forwards);
  const applyAgain = () => (applied = applied.then(() => relay.apply(read().forwards)));
  for (const mark of relayMarks) writeFileSync(mark, String(process.pid));
  rmSync(trafficSocket, { force: true });
  createServer((socket) => {
    socket.on("error", () => undefined).resume();
    socket.end(JSON.stringify(relay.counters.readings()));
  }).listen(trafficSocket);
  serveControlSocket(controlSocket, applyAgain);
  while (existsSync(dataDir)) {
    await new Promise((resume) => setTimeout(resume, pollMs));
    if ((await applied).length > 0) await applyAgain();
  }
}

interface Listener {
  forward: Forward;
  sources: BlockList;
  readonly targets: Targets;
  close?: () => void;
}

const keyOf = ({ host, relayPort, protocol }: Forward): string => `${host} ${relayPort} ${protocol === "udp"}`;

export class Relay {
  readonly counters = new Counters();
  readonly #listeners = new Map<string, Listener>();
  readonly #roles = new Map<string, RoleAddress>();

  /** Resolves with a fault for each port that it cannot bind. Open connections stay, unless a role ends them. Calls must not overlap. */
  async apply(forwards: readonly Forward[]): Promise<readonly string[]> {
    this.counters.follow(new Set(forwards.map(({ service }) => service)));
    const wanted = new Map(forwards.map((forward) => [keyOf(forward), forward]));
    for (const [key, listener] of this.#listeners) {
      if (wanted.has(key)) continue;
      listener.close?.();
      listener.targets.set([]);
      this.#listeners.delete(key);
    }
    const faults: string[] = [];
    for (const [key, forward] of wanted) {
      const updated = { forward, sources: toBlockList(forward.subnets) };
      const listener = Object.assign(this.#listeners.get(key) ?? { ...updated, targets: new Targets() }, updated);
      if (forward.role === undefined) listener.targets.set(forward.sides);
      try {
        listener.close ??= await listen(listener, this.counters);
        this.#listeners.set(key, listener);
      } catch (error) {
        faults.push(listenFault(forward.host, forward.relayPort, error as Error));
      }
    }
    this.#followRoles();
    return faults;
  }

  #followRoles(): void {
    const ports = [...this.#listeners.values()].filter(({ forward }) => forward.role !== undefined);
    const wanted = Map.groupBy(ports, ({ forward: { host, service } }) => `${host} ${service}`);
    for (const [key, address] of this.#roles) {
      if (wanted.has(key)) continue;
      address.close();
      this.#roles.delete(key);
    }
    for (const [key, own] of wanted) {
      const address = this.#roles.get(key) ?? new RoleAddress(own[0]?.forward.role ?? "");
      this.#roles.set(key, address);
      address.follow(own);
    }
  }
}

/** Resolves with the function that closes it. */
async function listen(listener: Listener, counters: Counters): Promise<() => void> {
  const { host, relayPort: port, protocol } = listener.forward;
  const admits = (source = ""): boolean => source === host || isLoopback(source) || listener.sources.check(source);
  if (protocol === "udp") {
    const socket = createSocket(isIPv6(host) ? "udp6" : "udp4").on("error", () => undefined);
    relayDatagrams(socket, listener.targets, admits);
    await once(socket.bind(port, host), "listening").catch((error: unknown) => {
      socket.close();
      throw error;
    });
    return () => socket.close();
  }
  const count: Count = (workload, outcome) => counters.count(listener.forward.service, workload, outcome);
  const server = createServer(socketOptions, (client) => {
    if (admits(client.remoteAddress)) void new Connection(client, listener.targets, listener.forward.protocol === "http", count);
    else client.destroy();
  });
  server.maxConnections = connectionsMax;
  await once(server.on("error", () => undefined).listen({ host, port, backlog: 4_096 }), "listening");
  return () => server.close();
}

function toBlockList(subnets: readonly string[]): BlockList {
  const ranges = new BlockList();
  for (const [address = "", bits] of subnets.map((subnet) => subnet.split("/"))) ranges.addSubnet(address, Number(bits));
  return ranges;
}
