/** `node rates.ts ROUNDS`, in a sandbox, which is the node `near`. Prints the rates of all paths as JSON. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { httpRelayFolder } from "@aether/node/internal/agent/delivery/addresses/kernel";
import { haproxyObstacle } from "@aether/node/internal/agent/delivery/ingress/haproxy/haproxy";
import { assignmentOf } from "@aether/node/internal/agent/workloads/runtime/testing/task";
import { waitUntil } from "@aether/system/internal/wait";
import { BenchNode } from "./bench-node.ts";
import { handNamespace, handTargets, setUpByHand, sh } from "./by-hand.ts";
import { paths, type Path, type Rates } from "./figures.ts";
import { client, serverPlacement, serverPorts, servers, startServer, withInterface, writeServerFiles } from "./web-server.ts";

const rounds = Number(process.argv[2]);
const hosts = { near: "192.0.2.1", far: "192.0.2.2" };
const connections = { small: 16, large: 2 };

async function startFarNode(near: object): Promise<unknown> {
  sh(`ip netns add far; ip link add eth0 up type veth peer name eth0 netns far; ip address add ${hosts.near}/24 dev eth0
    ip -n far link set lo up; ip -n far link set eth0 up; ip -n far address add ${hosts.far}/24 dev eth0`);
  const words = [
    process.execPath,
    ...process.execArgv,
    join(import.meta.dirname, "far-node.ts"),
    hosts.far,
    JSON.stringify(near),
  ];
  const child = spawn("nsenter", ["--net=/run/netns/far", ...words], { stdio: ["ignore", "pipe", "inherit"] });
  child.on("exit", () => process.exit(1));
  return JSON.parse(String((await once(child.stdout, "data"))[0]));
}

/** Resolves with the client's namespace, and the lasting address of the service on its own node. */
async function startClient(node: BenchNode): Promise<{ readonly namespace: string; readonly lasting: string }> {
  for (const [name, address] of Object.entries(servers)) {
    const endpoint = { node: name, pool: "default", host: address, address, ports: serverPorts, isPrivate: true };
    node.put({ [`endpoint/${serverPlacement(name)}`]: endpoint });
    const row = { ports: serverPorts, sides: [{ workload: name, weight: 10_000 }], hasContainers: false, drainMs: 0 };
    node.work.takeBroadcast({ whole: false, things: { [`service-address/${name}`]: row }, removed: [] });
  }
  const template = { ...withInterface, command: ["sh", "-c", "echo; exec sleep 600"], uses: client.uses };
  await node.start({ [client.placement]: assignmentOf(template, { workload: "client" }) });
  const task = node.work.listTasks().find(({ id }) => id === client.placement);
  return { namespace: task?.network?.namespace ?? "", lasting: task?.serviceAddresses?.["near"]?.host ?? "" };
}

async function measure(namespace: string, target: string, load: keyof typeof connections): Promise<number> {
  const wrk = ["wrk", "-t1", `-c${connections[load]}`, "-d1s", `http://${target}/${load}`];
  const { stdout } = await promisify(execFile)("nsenter", [`--net=${namespace}`, "setsid", ...wrk]);
  if (/Socket errors|Non-2xx/.test(stdout)) throw new Error(`requests to ${target} failed:\n${stdout}`);
  if (load === "small") return Number(/Requests\/sec: +([\d.]+)/.exec(stdout)?.[1]);
  // Bytes count the answers that were under way, too. Through wireguard-go those are several percent.
  const [, amount, unit = ""] = /Transfer\/sec: +([\d.]+)([KMG]?)B/.exec(stdout) ?? [];
  return Number(amount) * 1_024 ** (["", "K", "M", "G"].indexOf(unit) - 2);
}

setInterval(() => undefined, 60_000);
const hasHaproxy = (await haproxyObstacle()) === null;
writeServerFiles();
setUpByHand(hasHaproxy);
const node = await BenchNode.open("near", hosts.near);
const { view, engine } = await node.joinNetwork(["10.112.1.0"]);
node.put({ "network-node/far": await startFarNode(view) });
await startServer(node);
if (!(await waitUntil(() => node.work.network.pathTo(servers.far) === "open", 30_000))) throw new Error("the tunnel is not open");
const { namespace, lasting } = await startClient(node);
if (hasHaproxy && !httpRelayFolder("/var/lib/near").runs("proxy")) throw new Error("HAProxy does not carry the lasting address");

const lastingByKernel = `${lasting}:${serverPorts[1].port}`;
const targets = { ...handTargets, router: servers.near, tunnel: servers.far, lasting, lastingByKernel };
const measured = (Object.keys(paths) as Path[]).filter((path) => hasHaproxy || path !== "proxyByHand");
const loads: Record<keyof Rates["loads"], Partial<Record<Path, number[]>>> = { small: {}, large: {} };
for (const load of ["small", "large"] as const)
  for (let round = 0; round < rounds; round++)
    for (const path of round % 2 === 0 ? measured : measured.toReversed())
      (loads[load][path] ??= []).push(await measure(path in handTargets ? handNamespace : namespace, targets[path], load));
console.log(JSON.stringify({ engine, loads } satisfies Rates));
process.exit(0);
