/**
 * The program of a node in a {@link NamespaceSite}: real tunnels, an echo server, and a client. It takes one request on each line.
 * With a real router the server is an instance, and the client is an entrance.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { writeDurably } from "@aether/system/internal/durable-file";
import { bootClock } from "../../../boot-clock.ts";
import { AgentFolder } from "../../../folder.ts";
import type { View } from "../../../ports.ts";
import { NodeNetwork } from "../../node-network.ts";
import { clearNetwork } from "../../open.ts";
import type { NetworkPlan } from "../../ports.ts";
import { Programs } from "../../programs.ts";
import { routerNamespace } from "../../router/names.ts";
import { findTunnelLack } from "../interfaces.ts";
import { clearTunnels, openTunnels } from "../open.ts";

const [name = "", workloadAddress = "", seenFrom = "", ownAddress = "", router = "bare"] = process.argv.slice(2);
const echoPort = 8_080;
const print = (message: object): void => void process.stdout.write(`${JSON.stringify(message)}\n`);

const folder = new AgentFolder(`/run/data/${name}`, {
  writeDurably: (path, text) => writeDurably(path, text, 0o600),
  takeLock: () => Promise.reject(new Error("no lock is needed")),
});
const open = () =>
  openTunnels({
    folder,
    namespace: router === "bare" ? `router-${name}` : routerNamespace(folder.path),
    host: { log: { info: () => undefined, warn: (event, fields) => print({ warning: { event, ...fields } }) } },
    agent: () => ({ seenFrom, contact: { heardAt: bootClock().now() } }),
    workloadAddress: () => workloadAddress,
    onChange: () => print({ report: tunnels.report() }),
  });
let tunnels = open();
let load: { isOver: boolean; readonly result: Promise<{ failed: number; slowestMs: number }> } | undefined;

const network = new NodeNetwork({
  node: name,
  dataDir: folder.path,
  clock: bootClock(),
  host: new Programs(),
  tunnels,
  findTunnelLack,
  environment: () => ({}),
  onChange: () => undefined,
});

async function startInstance(): Promise<void> {
  const ports = { declaredPorts: [{ name: "echo", protocol: "tcp" }], ports: { echo: echoPort }, published: {} } as const;
  const task = { placement: `${name}.0.1`, workload: name, link: "veth", host: workloadAddress, internet: true } as const;
  const { namespacePath } = await network.attach({ ...task, ...ports }, { kind: "veth" });
  spawn("nsenter", [`--net=${namespacePath}`, ...`busybox nc -ll -p ${echoPort} -e cat`.split(" ")], { stdio: "ignore" });
}

async function echoes(host: string, text: string): Promise<boolean> {
  const socket = connect({ host, port: echoPort, localAddress: ownAddress, signal: AbortSignal.timeout(8_000) }).end(text);
  const chunks = await socket.toArray().catch(() => []);
  return chunks.join("") === text;
}

async function runLoad(host: string): Promise<{ failed: number; slowestMs: number }> {
  const result = { failed: 0, slowestMs: 0 };
  for (await sleep(0); load?.isOver === false; await sleep(20)) {
    const began = performance.now();
    if (!(await echoes(host, "request ".repeat(500)))) result.failed += 1;
    result.slowestMs = Math.max(result.slowestMs, performance.now() - began);
  }
  return result;
}

const requests = {
  apply: (plan: NetworkPlan) => tunnels.apply(plan),
  obey: (view: Pick<View, "epoch" | "things">) => network.obey(view).then(() => network.report()),
  startInstance,
  removeNetwork: () => network.close().then(() => clearNetwork(folder.path)),
  pathTo: (address: string) => tunnels.pathTo(address),
  status: (peer: string) => tunnels.status([peer]).then(([status]) => status),
  probe: async (peer: string) => [...(await tunnels.probePeers([peer]))],
  stopAgent: () => tunnels.close(),
  startAgent: () => void (tunnels = open()),
  clear: () => clearTunnels(folder.path),
  findLack: findTunnelLack,
  echoes,
  startLoad: (host: string) => void (load = { isOver: false, result: runLoad(host) }),
  endLoad: () => load && Object.assign(load, { isOver: true }).result,
};
export type Requests = typeof requests;

const server = createServer({ allowHalfOpen: true }, (socket) => socket.on("error", () => undefined).pipe(socket));
if (router === "bare") await once(server.listen(echoPort, ownAddress), "listening");
for await (const line of createInterface(process.stdin)) {
  const { id, request, values } = JSON.parse(line) as { id: number; request: keyof Requests; values: readonly unknown[] };
  try {
    print({ id, result: await (requests[request] as (...given: readonly unknown[]) => unknown)(...values) });
  } catch (error) {
    print({ id, failure: String(error) });
  }
}
server.close();
