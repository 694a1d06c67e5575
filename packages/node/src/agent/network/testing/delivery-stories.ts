/** Run in network and mount namespaces of its own, which are a node with no way out. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { parseIp } from "@aether/core/internal/kernel/ip";
import { groups } from "@aether/core/internal/network/policy/groups";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { waitUntil } from "@aether/system/internal/wait";
import { httpRelayFolder } from "../../delivery/addresses/kernel.ts";
import { NodeNames } from "../../delivery/dns/node-names.ts";
import { haproxyObstacle } from "../../delivery/ingress/haproxy/haproxy.ts";
import { get, routingOf } from "../../delivery/ingress/testing/instance.ts";
import { Rig } from "../../delivery/ingress/testing/rig.ts";
import { AgentFolder } from "../../folder.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { LazyNetwork } from "../lazy-network.ts";
import { NodeNetwork, removeNetwork } from "../node-network.ts";
import type { Tunnels } from "../ports.ts";
import { Programs } from "../programs.ts";

const [dataDir = ""] = process.argv.slice(2);
const keys = { direct: "direct", relayed: "relayed" };
const own = { entrance: "10.112.1.3", agent: "10.112.1.4" };
const shop = groups.application(null, "shop");
const ports = [
  { name: "web", protocol: "http", port: 8_080 },
  { name: "sql", protocol: "tcp", port: 5_432 },
  { name: "log", protocol: "udp", port: 5_432 },
] as const;
const instances = {
  api: { address: "10.112.1.10", groups: [shop, groups.service(null, "api"), groups.routed], routedPorts: ["web"] },
  front: { address: "10.112.1.11", groups: [shop] },
  script: { address: "10.112.1.13", groups: [shop] },
  other: { address: "10.112.1.12", groups: [] },
};
const things = {
  "cluster/test": { network: { mode: "enforcing", range: "10.112.0.0/12", port: 7_401, blocked: [] } },
  "network-node/edge": { blocks: ["10.112.1.0"], keys, endpoints: [], isEntrance: true },
  "endpoint/api.0.1": { node: "edge", pool: "default", host: "10.112.1.10", address: "10.112.1.10", ports, isPrivate: true },
  ...Object.fromEntries(
    Object.entries(instances).map(([name, { address, ...rest }]) => [
      `network-address/${address}`,
      { placement: `${name}.0.1`, node: "edge", ...rest },
    ]),
  ),
};
const orders = {
  view: { epoch: { generation: 1, index: 1 }, things, refused: [], level: 9 },
  carries: true,
  settled: true,
  leaseUntil: 1e15,
};
const tasks = Object.entries(instances).map(([name, { address }]) => {
  const task = { id: `${name}.0.1`, workload: name, tenant: null, template: specOf({}, { kind: "vm" }).template };
  return { ...task, ...(name !== "other" && { scope: name }), network: { address, link: "veth" } } as Task;
});
const warnings = new Array<string>();
const log = {
  info: () => undefined,
  warn: (event: string, fields: object) => warnings.push(`${event} ${JSON.stringify(fields)}`),
};

async function startAgent() {
  const common = { node: "edge", log, onChange: () => undefined };
  const folder = new AgentFolder(dataDir, {
    writeDurably: async (path, content) => writeFileSync(path, content),
    takeLock: () => Promise.reject(new Error("unused")),
  });
  const network = new LazyNetwork({
    ...common,
    folder,
    address: async () => "192.0.2.1",
    hasTask: () => true,
    hasInterfaces: () => true,
  });
  const report = () => ({ engine: "kernel", keys, rotated: 0, endpoints: [], isBehindNat: false, brokenPaths: [] });
  const tunnels = {
    apply: async () => undefined,
    close: async () => undefined,
    pathTo: () => "open",
    report,
  } as unknown as Tunnels;
  network.open = async (environment, onChange) => {
    const ofHost = { dataDir, clock: Date, host: new Programs(), findTunnelLack: async () => null };
    return { network: new NodeNetwork({ ...common, ...ofHost, tunnels, environment, onChange }), tunnels };
  };
  const relay = { relayCommand: [process.execPath, join(import.meta.dirname, "../../delivery/addresses/testing/relay-main.ts")] };
  const names = new NodeNames({
    ...common,
    ...relay,
    folder,
    network,
    key: "key",
    upstreams: [],
    clock: { now: () => performance.now(), after: () => () => undefined },
    launcher: { locate: () => ({ cgroups: [] }) as never },
    supervisor: () => ({ recordOf: () => undefined, tasks }),
  });
  await names.open();
  network.obey(orders);
  names.obey(orders);
  await network.hasRouter();
  return { network, names };
}

let agent = await startAgent();
const rows = {
  "service-address/api": { ports, sides: [{ workload: "api", weight: 10_000 }], hasContainers: false, drainMs: 0 },
  "app-service/api": { application: "shop", tenant: null },
  "app-service/front": { application: "shop", tenant: null },
  "app-service/script": { application: "shop", tenant: null },
};
agent.names.take({ whole: true, things: rows, removed: [] });
const namespaces = new Map<string, string>();
for (const task of tasks.filter(({ workload }) => workload !== "script")) {
  const declared = { declaredPorts: ports.map(({ name, protocol, port }) => ({ name, protocol, to: port })), published: {} };
  const attachment = { placement: task.id, workload: task.workload, host: "192.0.2.1", internet: true, ...declared };
  const joined = await agent.network.attach(
    { ...attachment, link: "veth", ports: { web: 8_080, sql: 5_432, log: 5_432 } },
    { kind: "veth" },
  );
  namespaces.set(task.workload, joined.namespacePath);
  assert.deepEqual((await agent.names.attach(task)).resolver?.nameservers, ["10.112.0.1"]);
}

const enter = (name: string): readonly string[] =>
  namespaces.has(name) ? [`--net=${namespaces.get(name)}`] : ["--setgid", name === "script" ? "4242" : "0"];
async function run(name: string, ...words: readonly string[]): Promise<string> {
  return (await promisify(execFile)("nsenter", [...enter(name), process.execPath, ...words], { timeout: 20_000 })).stdout.trim();
}
const print = (name: string, expression: string) =>
  run(name, "-e", `(${expression}).then(console.log, (error) => console.log(error.cause?.code ?? error.code))`);
const resolve = (name: string, asked: string) =>
  print(name, `(dns.setServers(["10.112.0.1"]), dns.promises.resolve4("${asked}").then(String))`);
const fetchIn = (name: string, host: string) => print(name, `fetch("http://${host}:8080").then((answer) => answer.text())`);
const echoMain = join(import.meta.dirname, "echo-main.ts");
const call = async (name: string, ...targets: readonly string[]) =>
  JSON.parse(await run(name, echoMain, "call", "0.0.0.0", ...targets)) as unknown;
async function start(name: string, ...words: readonly string[]) {
  const child = spawn("nsenter", [...enter(name), process.execPath, ...words], { stdio: ["pipe", "pipe", "inherit"] });
  await once(child.stdout, "data");
  return child;
}

/** It answers HTTP/1.1 and HTTP/2 on one port with the caller's address. */
const webServer = `const answer = (request, response) => response.end(request.socket.remoteAddress);
  const [old, next] = [http.createServer(answer), http2.createServer(answer)];
  net.createServer((socket) => socket.on("error", () => {}).once("readable", () => {
    const first = socket.read(); if (first === null) return;
    socket.unshift(first); (String(first).startsWith("PRI") ? next : old).emit("connection", socket);
  })).listen(8080, "0.0.0.0", () => console.log());
  process.stdin.on("end", process.exit).resume();`;
await Promise.all([start("api", "-e", webServer), start("api", echoMain, "serve", "5432", "9000")]);
const { front } = instances;

// The application's short name leads to every port. TCP keeps the caller's address, and HTTP and UDP pass a relay.
assert.equal(await resolve("front", "api.service.aether"), instances.api.address);
const lasting = await resolve("front", "api");
assert.deepEqual(await call("front", `tcp:${lasting}:5432`, `tcp:${lasting}:9000`, `udp:${lasting}:5432`), [
  front.address,
  front.address,
  own.agent,
]);
assert.equal(await fetchIn("front", lasting), own.agent);
const overHttp2 = `new Promise((done, fail) => { const session = http2.connect("http://${lasting}:8080").on("error", fail);
  session.request().on("error", fail).on("data", (data) => { done(String(data)); session.destroy(); }); })`;
assert.equal(await print("front", overHttp2), own.agent);

// A task on the host gets through by its mark. Here its group stands in for its cgroup.
const onHost = {
  placement: "script.0.1",
  workload: "script",
  host: "192.0.2.1",
  internet: true,
  declaredPorts: [],
  ports: {},
  published: {},
};
await agent.network.attach({ ...onHost, link: "host", identity: { source: "192.0.2.13" } });
const marking = `add table t; add chain t c { type filter hook output priority -160; }
  add rule t c meta skgid 4242 ct mark set ${parseIp(instances.script.address)?.value}`;
await new Programs().run(["nft", marking]);
assert.deepEqual(await call("script", `tcp:${lasting}:5432`, `udp:${lasting}:5432`), [instances.script.address, own.agent]);

// HAProxy has carried and counted the request. Without it the relay in Node takes over.
if ((await haproxyObstacle()) === null) {
  const counted = await agent.names.traffic({ relayed: "api" });
  assert.deepEqual(
    counted.map(({ side, latency }) => [side, latency.reduce((sum, count) => sum + count)]),
    [["api", 1]],
  );
  assert.ok(httpRelayFolder(dataDir).runs("proxy"), warnings.join());
  assert.equal(await fetchIn("script", lasting), own.agent);

  // Once the port is declared as TCP, the kernel carries new connections. One that is kept alive goes on through HAProxy.
  const request = "GET / HTTP/1.1\r\nHost: api\r\n\r\n";
  const client = `const socket = net.connect(8080, "${lasting}"); socket.write(${JSON.stringify(request)});
    process.stdin.pipe(socket).pipe(process.stdout);`;
  const keptAlive = await start("front", "-e", client);
  const asTcp = { ...rows["service-address/api"], ports: [{ ...ports[0], protocol: "tcp" }, ...ports.slice(1)] };
  agent.names.take({ whole: false, things: { "service-address/api": asTcp }, removed: [] });
  await agent.names.check();
  assert.equal(await fetchIn("front", lasting), front.address);
  keptAlive.stdin.write(request);
  const [answer] = await once(keptAlive.stdout, "data");
  keptAlive.kill();
  assert.match(String(answer), /^HTTP\/1.1 200 /);

  // Shares count for each request of a connection that is kept alive.
  const sides = ["api", "next"].map((workload) => ({ workload, weight: 5_000 }));
  const split = {
    "service-address/api": { ...rows["service-address/api"], sides },
    "endpoint/next.0.1": { ...things["endpoint/api.0.1"], isPrivate: undefined },
  };
  agent.names.take({ whole: false, things: split, removed: [] });
  await agent.names.check();
  await print(
    "front",
    `(async () => { for (let left = 40; left > 0; left--)
    await new Promise((done) => http.get("http://${lasting}:8080", (answer) => answer.resume().on("end", done))); })()`,
  );
  const shared = await agent.names.traffic({ relayed: "api" });
  assert.deepEqual(
    shared.map(({ side, requests, errors }) => [side, requests > 4, errors]),
    [
      ["api", true, 0],
      ["next", true, 0],
    ],
  );
  await httpRelayFolder(dataDir).end("proxy", 0);
  const { PATH } = process.env;
  process.env["PATH"] = "/usr/bin";
  await agent.names.check();
  process.env["PATH"] = PATH;
  assert.equal(await fetchIn("front", lasting), own.agent);
}

// Neither another workload nor a program of the host gets through, and the workload's attempt is counted under the service's name.
assert.equal(await resolve("other", "api"), lasting);
for (const name of ["other", "host"])
  assert.deepEqual(await call(name, `tcp:${lasting}:5432`, `tcp:${lasting}:8080`), ["refused", "refused"], name);
// A new kind of refusal is reported after a pause.
const isCounted = async (): Promise<boolean> => {
  await agent.network.check();
  return JSON.stringify(agent.network.states).includes('"caller":"other","callee":"api"');
};
assert.ok(await waitUntil(isCounted, 30_000, { everyMs: 500 }), JSON.stringify(agent.network.states));

// A role's address leads through the relay, at the declared ports only, and only for a task that uses the role.
const userAt = tasks.findIndex(({ workload }) => workload === "front");
const bindings = [{ key: "uses", written: "api-primary", id: "api.primary" }] as const;
const roleUser = { ...tasks[userAt], template: specOf({}, { kind: "vm", uses: ["api.primary"], bindings }).template } as Task;
tasks[userAt] = roleUser;
const roles = [{ name: "primary", check: { port: "web", path: "/", timeoutMs: 5_000 } }];
const withRole = { ...rows["service-address/api"], sides: [{ workload: "api", weight: 10_000, roles }] };
agent.names.take({ whole: false, things: { "service-address/api": withRole }, removed: [] });
await agent.names.attach(roleUser);
const primary = await resolve("front", "api-primary");
assert.equal(await fetchIn("front", primary), own.agent);
assert.deepEqual(await call("front", `tcp:${primary}:5432`, `tcp:${primary}:9000`), [own.agent, "refused"]);
for (const name of ["other", "script", "host"]) assert.deepEqual(await call(name, `tcp:${primary}:5432`), ["refused"], name);

// An open connection outlasts a restart of the agent.
const held = await start("front", echoMain, "hold", lasting, "5432");
await Promise.all([agent.names.close(), agent.network.close()]);
agent = await startAgent();
await agent.names.check();
assert.deepEqual([await fetchIn("front", lasting), held.exitCode], [own.agent, null]);
held.kill();

// A service with `networks` is reached before it is ready, at any port and over UDP, but not from another network.
const { "endpoint/api.0.1": _endpoint, ...withoutEndpoint } = things;
async function setApi(networks: readonly string[], viewThings: typeof withoutEndpoint): Promise<void> {
  agent.names.obey({ ...orders, view: { ...orders.view, things: viewThings } });
  const changed = { "service-address/api": { ...rows["service-address/api"], networks } };
  agent.names.take({ whole: false, things: changed, removed: ["endpoint/next.0.1"] });
  await agent.names.check();
}
const everyPort = [`tcp:${lasting}:5432`, `tcp:${lasting}:9000`, `udp:${lasting}:9000`];
await setApi(["default"], withoutEndpoint);
assert.deepEqual(await call("front", ...everyPort), [front.address, front.address, front.address]);
assert.deepEqual(await call("other", `tcp:${lasting}:9000`), ["refused"]);
await setApi(["default"], things);

// A published range is one rule. It takes nothing from the resolver, whose port lies in it.
const media = { name: "media", protocol: "udp", host: 8_000, through: 20_000 } as const;
await new Programs().run(["ip", "address", "replace", "192.0.2.1/32", "dev", "lo"]);
await agent.network.attach(
  {
    ...onHost,
    placement: "api.0.1",
    workload: "api",
    link: "veth",
    declaredPorts: [...ports.map(({ name, protocol, port }) => ({ name, protocol, to: port })), media],
    ports: { web: 8_080, sql: 5_432, log: 5_432, media: 8_000 },
    published: { media: 8_000 },
  },
  { kind: "veth" },
);
assert.deepEqual(await call("host", "udp:192.0.2.1:9000"), ["192.0.2.1"]);
assert.equal(await resolve("front", "api"), lasting);
assert.ok((await new Programs().run(["nft", "list", "ruleset"])).length < 20_000);

// Both proxies call from the entrance's address.
for (const proxy of (await haproxyObstacle()) === null ? (["builtin", "haproxy"] as const) : (["builtin"] as const)) {
  const rig = new Rig({ address: "127.0.0.1", httpPort: 80, httpsPort: 443, proxy }, agent.network);
  try {
    // It runs before the network does, as at an upgrade.
    await rig.route("api", routingOf([]));
    for (const [thing, value] of Object.entries(things)) rig.put(thing, value);
    const instance = { id: "api.0.1", host: "192.0.2.1", port: 8_080, address: instances.api.address };
    await rig.route("api", routingOf([{ name: "r1", weight: 10_000, instances: [instance] }]));
    const answer = await get({ port: 80 }).catch((error: Error) => ({ body: error.message }));
    assert.deepEqual([proxy, answer.body, rig.warnings], [proxy, own.entrance, []]);
  } finally {
    await rig.end();
  }
}

assert.deepEqual(warnings, []);
await Promise.all([agent.names.close(), agent.network.close()]);
await removeNetwork(dataDir, new Programs());
process.exit(0);
