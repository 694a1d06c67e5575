/**
 * `node stories.ts NAME`: real runtimes on a real router, as the only node of a cluster. It changes the network that it runs in, so run it only in
 * namespaces of its own or in a guest.
 */
import assert from "node:assert/strict";
import { execSync, spawn } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createConnection } from "node:net";
import { text } from "node:stream/consumers";
import type { NetworkMode } from "@aether/core/internal/config/network-settings";
import { groups } from "@aether/core/internal/network/policy/groups";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { emptyView } from "../../../link/view.ts";
import type { View } from "../../../ports.ts";
import { ownVariables } from "../../../workloads/resources/environment.ts";
import { clearEngines } from "../../../workloads/runtime/container/clear-engines.ts";
import { Runtimes } from "../../../workloads/runtime/list.ts";
import { macAddress } from "../../../workloads/runtime/mac-address.ts";
import type { Inputs, Task } from "../../../workloads/runtime/runtime.ts";
import { logOf, untilMatch } from "../../../workloads/runtime/testing/in-guest/stage.ts";
import { assignmentOf, noInputs } from "../../../workloads/runtime/testing/task.ts";
import { runTool } from "../../../workloads/runtime/tool.ts";
import { makeTap, tapName } from "../../../workloads/runtime/vlan.ts";
import { LazyNetwork } from "../../lazy-network.ts";
import { NodeNetwork, removeNetwork } from "../../node-network.ts";
import type { Tunnels } from "../../ports.ts";
import { Programs } from "../../programs.ts";
import { NodeLinks } from "../node-links.ts";
import { pidsIn } from "../../../workloads/runtime/cgroups.ts";

const [story = "", dataDir = "/var/tmp/links"] = process.argv.slice(2);
const host = "192.0.2.1";
const addresses = { server: "10.112.1.10", client: "10.112.1.11", outsider: "10.112.1.12" };
const keys = { direct: "direct", relayed: "relayed" };
const runtimes = new Runtimes(dataDir);
const sh = (script: string): string => execSync(`set -e; ${script}`, { encoding: "utf8" }).trim();

let view: View = emptyView;
const network = new LazyNetwork({
  node: "n1",
  address: () => Promise.resolve(host),
  log: { info: () => undefined, warn: (...words) => assert.fail(JSON.stringify(words)) },
  onChange: () => undefined,
  hasTask: () => true,
  hasInterfaces: () => true,
  folder: { read: () => Promise.resolve(null), save: () => Promise.resolve() },
});
network.open = (environment, onChange) => {
  const report = { engine: "kernel", keys, rotated: 0, endpoints: [], isBehindNat: false, brokenPaths: [] };
  const tunnels = { apply: () => Promise.resolve(), report: () => report, close: () => Promise.resolve() } as unknown as Tunnels;
  const ofHost = { host: new Programs(), clock: { now: () => 0 }, findTunnelLack: () => Promise.resolve(null) };
  return Promise.resolve({
    tunnels,
    network: new NodeNetwork({ ...ofHost, node: "n1", dataDir, tunnels, environment, onChange }),
  });
};
const startAgent = (): NodeLinks => new NodeLinks({ node: "n1", dataDir, network, runtimes, view: () => view });
let links = startAgent();

async function setMode(mode: NetworkMode): Promise<void> {
  const instances = Object.entries(addresses).map(([name, address]) => [
    `network-address/${address}`,
    { placement: `${name}.0.1`, node: "n1", groups: [groups.application(null, name === "outsider" ? "other" : "shop")] },
  ]);
  const settings = { mode, range: "10.112.0.0/12", port: 7401, blocked: [] };
  const things = {
    "cluster/test": { privatePorts: mode === "enforcing", allowFrom: [], network: settings },
    "network-node/n1": { blocks: ["10.112.1.0"], keys, endpoints: [] },
    ...(Object.fromEntries(instances) as object),
  };
  view = { ...emptyView, things };
  network.obey({ view, settled: true, carries: true, leaseUntil: 0 });
  assert.equal(await network.findLack("own-network"), null);
}

function buildTask(name: keyof typeof addresses, template: Partial<Template>, changes: Partial<Task> = {}): Task {
  const id = `${name}.0.1`;
  const folder = `${dataDir}/tasks/${id}`;
  mkdirSync(folder, { recursive: true });
  return { ...assignmentOf(template, { workload: name }), id, folder, host, ports: {}, artifacts: {}, volumes: {}, ...changes };
}

const inputsOf = (task: Task): Inputs => ({
  ...noInputs,
  environment: ownVariables(task, "n1"),
  ...(task.network && { joinNetwork: (how) => links.join(task, how) }),
});

async function start(stored: Task): Promise<Task> {
  const task = network.settings === undefined ? stored : await links.renew(stored);
  const runtime = await runtimes.of(task);
  await runtime.prepare(task, new AbortController().signal);
  await runtime.start(task, inputsOf(task));
  return task;
}

async function stop(task: Task): Promise<void> {
  await (await runtimes.of(task)).stop(task, 0);
  await links.forgetIdentity(task);
}

async function remove(task: Task): Promise<void> {
  await stop(task);
  await (await runtimes.of(task)).remove(task);
  await links.release(task);
}

async function exec(task: Task, script: string): Promise<string> {
  const execution = await (await runtimes.of(task)).exec(task, inputsOf(task), { command: ["sh", "-c", script] });
  execution.stdin.end();
  return (await text(execution.stdout)).trim();
}

async function adopt(task: Task): Promise<Task> {
  const adopted = await links.review(task);
  assert.ok(adopted !== "needs-restart");
  return adopted;
}

const call = (address: string, port: number): string =>
  `busybox nc -w 5 ${address} ${port} </dev/null 2>/dev/null || echo refused`;
const idle = ["sh", "-c", "exec busybox sleep 600"];
const serving = ["sh", "-c", 'echo "at $AETHER_HOST:$PORT"; exec busybox nc -ll -p $PORT -e echo hello'];

async function expectServing(server: Task, port: number): Promise<void> {
  await untilMatch(() => logOf(server), new RegExp(`at ${addresses.server}:${port}\n$`));
  const listening = `until busybox netstat -ltn | busybox grep -q :${port}; do busybox sleep 0.1; done; echo yes`;
  assert.equal(await exec(server, listening), "yes");
}

/** The same for a process and a container. `template` has no command. */
async function runAndAdopt(template: Partial<Template>, changes: Partial<Task> = {}): Promise<Task> {
  const old = await start(buildTask("client", { ...template, command: idle }, changes));
  await setMode("counting");
  const client = await adopt(old);
  assert.deepEqual(client.network, { address: addresses.client, link: "host" });

  await setMode("enforcing");
  const ports = [
    { name: "main", protocol: "tcp", service: 80, private: false },
    { name: "admin", protocol: "tcp" },
  ] as const;
  const ofServer = {
    ...template,
    command: serving,
    ports,
    user: "65534",
    ...(template.kind === "process" && { ownNetwork: true as const }),
  };
  const planned = buildTask("server", ofServer, { ...changes, ports: { main: 25_000 } });
  assert.deepEqual(links.nodeTemplateOf(planned).ports, [ports[0]]);
  let server = await start(planned);
  await expectServing(server, 80);
  assert.equal(await exec(client, call(addresses.server, 80)), "hello");
  assert.equal(sh(call(host, 25_000)), "hello");
  const outsider = await start(buildTask("outsider", { ...template, command: idle }, changes));
  assert.equal(await exec(outsider, call(addresses.server, 80)), "refused");
  await remove(outsider);

  // A new run has a new cgroup, or a new interface.
  for (const task of [client, server]) await stop(task);
  writeFileSync(`${server.folder}/output.log`, "");
  server = await start(server);
  const restarted = await start(client);
  await expectServing(server, 80);
  assert.equal(await exec(restarted, call(addresses.server, 80)), "hello");
  await remove(restarted);
  return server;
}

async function processes(): Promise<void> {
  await remove(await runAndAdopt({ kind: "process" }));

  const service = spawn("busybox", "nc -ll -p 6379 -e echo hello".split(" "), { stdio: "ignore" });
  process.on("exit", () => service.kill("SIGKILL"));
  await untilMatch(() => sh(call("127.0.0.1", 6379)), /hello/);
  for (const [tenant, answer] of [
    [null, "hello"],
    ["blue", "refused"],
  ] as const) {
    const client = await start(buildTask("client", { kind: "process", command: idle }, { tenant }));
    for (const address of ["127.0.0.1", host]) assert.equal(await exec(client, call(address, 6379)), answer);
    await remove(client);
  }
}

async function containers(): Promise<void> {
  const image = { digest: `sha256:${"a".repeat(64)}`, name: "image.tar" };
  const resolver = { address: "10.112.0.1:53", nameservers: ["10.112.0.1"], files: {} };
  const changes = { artifacts: { [image.digest]: "/payload/image.tar" }, resolver, hosts: { db: "240.0.0.5" } };
  const resources = { cpuMillis: 900, memoryBytes: 32 * 2 ** 20, diskBytes: 0 };
  const container = { extraHosts: { gateway: "node" } };
  const server = await runAndAdopt({ kind: "container", image, resources, container }, changes);
  const files = await exec(server, "busybox hostname; cat /etc/hosts /etc/resolv.conf");
  for (const line of [/^server-0$/m, /^10.112.1.10\s+server-0/m, /^240.0.0.5\s+db/m, /^nameserver 10.112.0.1$/m])
    assert.match(files, line);
  assert.match(files, /^192.0.2.1\s+gateway/m);
  await remove(server);
  const engine = process.env["AETHER_CONTAINER_ENGINE"];
  assert.equal(sh(`${engine} ps -aq`), "");

  // A node that leaves takes along what it has made in the engine, and nothing else.
  sh(`${engine} network create aether_default`);
  await clearEngines(dataDir);
  assert.equal(sh(`${engine} images -q; ${engine} network ls --format '{{.Name}}' | grep aether`), "aether_default");
  assert.doesNotMatch(sh("iptables -S 2>&1; nft list ruleset"), /aether-published|aether-isolation/);
}

/** One container has all host access and no limits. It calls a service of its application, which has an interface. */
async function hostAccess(): Promise<void> {
  const image = { digest: `sha256:${"a".repeat(64)}`, name: "image.tar" };
  const resolver = { address: "127.9.9.9:53", nameservers: ["127.9.9.9"], files: {} };
  const changes = { artifacts: { [image.digest]: "/payload/image.tar" }, resolver, hosts: { db: "240.0.0.5" } };
  const resources = { cpuMillis: 50, memoryBytes: 32 * 2 ** 20, diskBytes: 0 };
  const unlimited = { kind: "container", image, resources, cpuLimitMillis: 0, memoryLimitBytes: 0 } as const;
  await setMode("enforcing");
  const ports = [{ name: "main", protocol: "tcp", service: 80 }] as const;
  const server = await start(buildTask("server", { kind: "process", command: serving, ports, ownNetwork: true }));
  await untilMatch(() => logOf(server), /at .*:80\n$/);
  const container = { privileged: true, hostNetwork: true, engineSocket: "/engine.sock" } as const;
  const script = `cat /etc/resolv.conf /etc/hosts; ${call(addresses.server, 80)}; exec busybox sleep 600`;
  const client = await start(buildTask("client", { ...unlimited, container, user: "0", command: ["sh", "-c", script] }, changes));
  assert.equal(client.network?.link, "host");
  await untilMatch(() => logOf(client), /hello|refused/);
  for (const line of [/^hello$/m, /^240.0.0.5\s+db/m, /^nameserver 127.9.9.9$/m]) assert.match(logOf(client), line);
  assert.equal(sh(call(addresses.server, 80)), "refused");

  const [cgroup = ""] = runtimes.launcher.locate(client).cgroups;
  const pid = pidsIn(cgroup).find((each) => /^NSpid:\t\d+\t1$/m.test(sh(`cat /proc/${each}/status || :`)));
  const own = `/sys/fs/cgroup$(cut -d: -f3 /proc/${pid}/cgroup)`;
  assert.equal(sh(`readlink /proc/${pid}/ns/net`), sh("readlink /proc/self/ns/net"));
  // Docker 20.10 gives the first 38 capabilities, and podman all that the kernel has.
  assert.match(sh(`grep CapEff /proc/${pid}/status`), /\t0+[137]?f{9,}$/);
  assert.equal(sh(`cat ${own}/memory.max ${own}/cpu.max ${cgroup}/cpu.weight`), "max\nmax 100000\n5");
  assert.ok(Number(sh(`cat /proc/${pid}/oom_score_adj`)) > 900);
  const socket = createConnection(`/proc/${pid}/root/engine.sock`);
  socket.write("GET /_ping HTTP/1.0\r\n\r\n");
  assert.match(await text(socket), /^HTTP\/1.. 200[^]*OK/);
  for (const task of [client, server]) await remove(task);
  // The next story must find the engine empty.
  await clearEngines(dataDir);
}

/** A QEMU without a machine joins the task's tap to a second one, on which the node's own DHCP client plays the guest. */
async function tap(): Promise<void> {
  await setMode("enforcing");
  const vm = { engine: "qemu", machine: "q35", balloon: false } as const;
  const task = await links.renew(buildTask("server", { kind: "vm", vm }));
  assert.equal(task.network?.link, "tap");
  for (const name of [tapName(task.id), "card"]) await makeTap(name);
  const backends = [tapName(task.id), "card"].flatMap((name) => [
    `-netdev tap,id=${name},ifname=${name},script=no,downscript=no,vnet_hdr=off`,
    `-netdev hubport,id=${name}-port,hubid=0,netdev=${name}`,
  ]);
  const words = `-machine none -nodefaults -display none -qmp unix:qmp,server=on,wait=off ${backends.join(" ")}`.split(" ");
  const cwd = runtimes.launcher.runFolder(task);
  const qemu = spawn("qemu-system-x86_64", words, { cwd, stdio: "ignore" });
  process.on("exit", () => qemu.kill("SIGKILL"));
  await untilMatch(() => sh(`ls ${cwd}; ip -details link show card`), /qmp[^]*vnet_hdr off/);
  await links.join(task, { kind: "tap", name: tapName(task.id) });
  sh(`ip netns add guest; ip link set card netns guest address ${macAddress(task, "user")} up`);
  const script = `${dataDir}/lease`;
  writeFileSync(script, `#!/bin/sh\necho "$ip/$mask $router $dns $mtu $staticroutes" >${script}.txt\n`, { mode: 0o755 });
  await runTool("ip", `netns exec guest busybox udhcpc -i card -f -q -n -T 1 -t 10 -s ${script}`.split(" "));
  const routes = "10.112.0.1/32 0.0.0.0 0.0.0.0/0 10.112.0.1";
  assert.equal(readFileSync(`${script}.txt`, "utf8"), `${addresses.server}/32 10.112.0.1 10.112.0.1 1280 ${routes}\n`);
  sh(`ip -n guest address add ${addresses.server}/32 dev card; ip -n guest route add default via 10.112.0.1 dev card onlink`);
  sh(`busybox ping -c 1 -W 5 -I ${network.sources()?.agent} ${addresses.server}`);
  qemu.kill("SIGKILL");
  links = startAgent();
  await links.release(task);
  await runtimes.launcher.remove(task);
  sh("ip netns delete guest");
  assert.doesNotMatch(sh("ip -all netns exec sh -c 'ip link; nft list tables'; ip link"), /: (?:[di]|ae)-|dhcp/);
}

// The launcher does not keep a process alive.
setInterval(() => undefined, 60_000);
sh(`ip link set lo up; ip address replace ${host}/32 dev lo`);
try {
  await { processes, containers, hostAccess, tap }[story as "tap"]();
  assert.equal(sh("ip netns list").split("\n").length, 1);
} finally {
  for (const name of Object.keys(addresses))
    await runtimes.launcher.remove({ id: `${name}.0.1`, folder: `${dataDir}/tasks/${name}.0.1` });
  await network.close();
  await removeNetwork(dataDir, new Programs());
}
process.exit(0);
