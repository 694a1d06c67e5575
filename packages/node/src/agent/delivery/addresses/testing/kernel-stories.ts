/** Run in a network namespace of its own, which is the node. Another one is a second node. */
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import type { HostPort } from "@aether/core/internal/kernel/address";
import { waitUntil } from "@aether/system/internal/wait";
import { filterTenants, isFilterMissing } from "../../dns/tenant-filter.ts";
import { tenantUids } from "../../../workloads/runtime/confinement.ts";
import type { Task } from "../../../workloads/runtime/runtime.ts";
import { addressFolder, clearAddresses } from "../kernel.ts";
import { Rig } from "./rig.ts";

const [scratch = ""] = process.argv.slice(2);
const sh = (script: string): string => execFileSync("sh", ["-ec", script], { encoding: "utf8" });
const childOf = (pid = 0): number => Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"));
const folderOf = (name: string): string => mkdirSync(join(scratch, name), { recursive: true }) ?? join(scratch, name);

/** Each answers a line with its port. */
const servers = `for (const port of [1, 2]) net.createServer((s) => s.on("error", () => {}).on("data", () => s.write("" + port))).listen(port);
  process.stdin.on("end", process.exit).resume(); console.log()`;
const other = spawn("unshare", ["--net", process.execPath, "-e", servers], { stdio: ["pipe", "pipe", "inherit"] });
await once(other.stdout, "data");
sh(`ip link set lo up; ip link add eth0 type veth peer name eth0 netns ${other.pid}
  ip address add 192.0.2.1/24 dev eth0; ip link set eth0 up
  nsenter -n -t ${other.pid} sh -ec 'ip address add 192.0.2.2/24 dev eth0; ip link set eth0 up'`);
const far = (port: number): HostPort => ({ host: "192.0.2.2", port });

const ask = ({ host, port }: HostPort): Promise<string> =>
  new Promise((resolve) => {
    const socket = connect({ host, port, timeout: 20_000 });
    socket.on("error", ({ code = "" }: NodeJS.ErrnoException) => resolve(code)).on("timeout", () => resolve("timeout"));
    socket.on("close", () => resolve("closed"));
    socket.on("data", (bytes) => socket.destroy() && resolve(String(bytes))).write("\n");
  });
async function answersOf(address: HostPort, count = 40): Promise<string[]> {
  const answers = [];
  while (answers.length < count) answers.push(await ask(address));
  return answers;
}
const kindsOf = async (address: HostPort): Promise<string> => [...new Set(await answersOf(address))].toSorted().join();

// The kernel alone serves a TCP port, although another program has its number.
await once(createServer((socket) => socket.on("error", () => undefined).end("stranger")).listen(8_000), "listening");
let rig = new Rig(folderOf("a"));
await rig.set("db", "tcp", [[10_000]]);
const db = await rig.use("db");
assert.deepEqual([db.port, db.hasName, await ask(db)], [8_000, true, "ECONNREFUSED"]);
await rig.set("db", "tcp", [[10_000, far(1), far(2)]]);
assert.equal(await kindsOf(db), "1,2");
assert.equal(addressFolder(folderOf("a")).runs("proxy"), false);

// Shares count, and an open connection keeps its instance.
await rig.set("db", "tcp", [[10_000, far(1)]]);
const open = connect(db);
await once(open, "connect");
await rig.set("db", "tcp", [
  [2_000, far(1)],
  [8_000, far(2)],
]);
const share = (await answersOf(db, 400)).filter((answer) => answer === "2").length / 400;
assert.ok(share > 0.65 && share < 0.95, `${share} went to the candidate`);
await rig.set("db", "tcp", [[10_000, far(2)]]);
open.write("\n");
assert.deepEqual([String((await once(open, "data"))[0]), await kindsOf(db)], ["1", "2"]);

// Another tenant's address leads nowhere. An HTTP port passes the relay, under its own number.
assert.equal(await ask({ ...(await rig.use("db", "shop")), port: 8_000 }), "ECONNREFUSED");
await rig.set("api", "http", [[10_000, far(9), far(1)]]);
const api = await rig.use("api");
assert.deepEqual([api.port, await kindsOf(api)], [8_000, "1"]);

// A machine that migrates here keeps the addresses that its first node gave it. It gets none that is taken, and none of a real network.
const arrive = (name: string, host: string) =>
  rig.use(name, null, "vm", { incoming: { machine: { services: [{ name, host }] } } } as unknown as Task);
const inherited = [await arrive("db", "247.1.2.3"), await arrive("api", "247.1.2.4")];
assert.deepEqual(
  [inherited.map(({ host }) => host), await Promise.all(inherited.map(ask))],
  [
    ["247.1.2.3", "247.1.2.4"],
    ["2", "1"],
  ],
);
for (const host of [api.host, "192.0.2.2"]) await assert.rejects(arrive("db", host), /is not free on this node/);

// A relay that is killed comes back without the agent.
const guard = addressFolder(folderOf("a")).leaderOf("proxy")?.pid;
const relay = childOf(guard);
process.kill(relay, "SIGKILL");
assert.ok(await waitUntil(async () => childOf(guard) !== relay && (await ask(api)) === "1", 30_000));

// Another machine does not get in.
const dial = `net.connect(8000, '${db.host}').on('connect', process.exit).on('error', ({ code }) => console.log(code))`;
const fromOutside = `ip route add default via 192.0.2.1; '${process.execPath}' -e "${dial}"`;
assert.equal(String(execFileSync("nsenter", ["-n", "-t", String(other.pid), "sh", "-ec", fromOutside])), "ECONNREFUSED\n");

// A tenant's process reaches its own resolver and lasting addresses, and no others. Other users are not concerned.
await rig.set("till", "tcp", [[10_000, far(1)]], { tenant: "shop" });
const till = await rig.use("till", "shop");
const resolvers = ["127.1.1.1", "127.2.2.2", "127.0.0.53"].map((host) => ({ host, port: 53 }));
for (const address of resolvers) await once(createServer((socket) => socket.destroy()).listen(address), "listening");
const reachedBy = (uid: number): string =>
  [till, db, api, ...resolvers]
    .map(({ host, port }) => spawnSync("bash", ["-c", `: <>/dev/tcp/${host}/${port}`], { uid, gid: uid, timeout: 20_000 }).status)
    .join("");
const account = { name: null, uid: tenantUids.from, gid: tenantUids.from };
const resolver = { address: "127.1.1.1:53", nameservers: [], files: {} };
const confined: Partial<Task> = { account, resolver, serviceAddresses: { till: { host: till.host, ports: [] } } };
assert.equal(await filterTenants([confined as Task], 53), null);
assert.deepEqual([account.uid, account.uid + 1, 65_534].map(reachedBy), ["011010", "111110", "000000"]);
const machine: Partial<Task> = { engineGid: account.gid + 1, resolver: { ...resolver, address: "127.2.2.2:53" } };
assert.deepEqual([await isFilterMissing([confined as Task]), await isFilterMissing([machine as Task])], [false, true]);
assert.equal(await filterTenants([machine as Task], 53), null);
assert.equal(reachedBy(account.gid + 1), "111100");

// A firewall's reload is undone.
sh("nft flush ruleset");
assert.equal(await isFilterMissing(), true);
await rig.addresses.check();
assert.equal(await ask(db), "2");

// After a boot without a leader it has the same addresses, and finds out by itself which instances are dead.
await rig.set("db", "tcp", [[10_000, far(9), far(2)]]);
const { tasks, warnings } = rig;
await rig.addresses.close();
await clearAddresses(folderOf("a"));
assert.equal(sh("nft list tables; ip route show table local root 240.0.0.0/4"), "");
rig = new Rig(folderOf("a"));
rig.tasks.push(...tasks);
rig.isCutOff = true;
await rig.addresses.open();
assert.ok(await waitUntil(async () => (await kindsOf(db)) === "2", 30_000));
assert.equal(await ask(api), "1");

// A second agent of this computer has its own. It clears up after one whose folder is gone.
const second = new Rig(folderOf("b"));
await second.set("db", "tcp", [[10_000, far(1)]]);
assert.deepEqual([await ask(await second.use("db")), await ask(db)], ["1", "2"]);
await second.addresses.close();
rmSync(folderOf("b"), { recursive: true });
rig.tasks.length = 0;
await rig.addresses.check();
assert.match(sh("nft list tables"), /^table [^\n]+\n$/);
await rig.use("db");
rig.tasks.length = 0;
await rig.addresses.check();
assert.equal(sh("nft list tables; ip route show table local root 240.0.0.0/4"), "");
const unexpected = rig.warnings.filter((line) => !/^instance-fails: .*-r1\.9\./.test(line));
assert.deepEqual([...warnings, ...unexpected, ...second.warnings], []);
process.exit(0);
