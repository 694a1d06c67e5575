/** Run as root in a network namespace of its own, which is the node. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { textIn } from "@aether/system/internal/read-or-empty";
import { waitUntil } from "@aether/system/internal/wait";
import type { Task } from "../../agent/workloads/runtime/runtime.ts";
import { assignmentOf } from "../../agent/workloads/runtime/testing/task.ts";
import { openWork, order } from "./open-work.ts";

const sh = (script: string): string => execFileSync("sh", ["-ec", script], { encoding: "utf8" });
// Every handshake goes by SYN cookie, whose answer belongs to no socket.
sh("ip link set lo up; echo 2 >/proc/sys/net/ipv4/tcp_syncookies || :");
const work = await openWork(process.argv[2] ?? "");
const things: Record<string, Assignment> = {};
const logOf = (name: string): string => textIn(work.logFile(`${name}.0.aa`) ?? "");
const reportOf = (name: string) => work.observe().states[`placement/${name}.0.aa`] as PlacementReport | undefined;

/** It answers with its name at these TCP ports, and prints what comes to these UDP ports. */
const server = `use IO::Socket::INET; use IO::Select; $| = 1; ($name, @ports) = @ARGV; $all = IO::Select->new;
  for (@ports) {
    @how = /udp/ ? (Proto => "udp") : (Listen => 9, ReuseAddr => 1);
    $all->add(IO::Socket::INET->new(LocalPort => $_ + 0, @how) or die $!) }
  print "up\\n"; while (1) { for ($all->can_read) {
    if ($_->socktype == SOCK_STREAM) { $_->accept->print($name) } else { $_->recv($got, 99); print "$got\\n" } } }`;

const serve = (name: string, tenant: string | null, ports: Template["ports"], listens: readonly string[]): Promise<void> =>
  start(name, tenant, ports, ["perl", "-e", server, name, ...listens]);

async function start(name: string, tenant: string | null, ports: Template["ports"], command: readonly string[]): Promise<void> {
  const resources = { cpuMillis: 1_000, memoryBytes: 2 ** 28, diskBytes: 2 ** 20 };
  const isolation = tenant === null ? [] : ["isolation:process"];
  things[`placement/${name}.0.aa`] = assignmentOf({ command, ports, resources }, { workload: name, tenant, isolation });
  order(work, { ...things });
  assert.ok(await waitUntil(async () => logOf(name) === "up\n", 60_000), `${logOf(name)} ${reportOf(name)?.message}`);
}

const ask = (port: number): Promise<string> =>
  text(connect(port, "127.0.0.1")).catch(({ code = "" }: NodeJS.ErrnoException) => code);
async function askFrom(name: string, port: number): Promise<string> {
  const { stdout } = await work.exec(`${name}.0.aa`, { command: ["bash", "-c", `cat </dev/tcp/127.0.0.1/${port}`] });
  return text(stdout);
}

// A tenant's process listens at its own ports, and at two whose owner is away.
const own: Template["ports"] = [
  { name: "main", protocol: "tcp", host: 9_000 },
  { name: "stats", protocol: "udp", host: 9_001 },
];
await serve("red", "shop", own, ["9000", "9001/udp", "15433", "15434/udp"]);
assert.deepEqual([await ask(9_000), await ask(15_433)], ["red", "ECONNREFUSED"]);
const udp = createSocket("udp4");
for (const port of [15_434, 9_001]) await new Promise((sent) => udp.send(`to ${port}`, port, "127.0.0.1", sent));
assert.ok(await waitUntil(async () => logOf("red").includes("to 9001"), 30_000));
assert.equal(logOf("red"), "up\nto 9001\n");

// Its tenant reaches it at any port, and another tenant does not.
await serve("teller", "bank", [], ["9100"]);
assert.deepEqual([await askFrom("red", 15_433), await askFrom("teller", 15_433)], ["red", ""]);

// QEMU gets a group by which it reaches its tenant's resolver alone.
const vm = { engine: "qemu", machine: "q35", balloon: false } as const;
const machineOf = (tenant: string) =>
  work.names.attach({
    ...assignmentOf({ kind: "vm", vm }, { tenant }),
    id: tenant,
    folder: "",
    host: "",
    ports: {},
    artifacts: {},
    volumes: {},
  });
const machines = [await machineOf("mill"), await machineOf("farm")];
const dial = ({ resolver }: Task) =>
  spawnSync("bash", ["-c", `: <>/dev/tcp/${resolver?.address.replace(":", "/")}`], { gid: machines[0]?.engineGid }).status;
assert.deepEqual(machines.map(dial), [0, 1]);

// A firewall's reload is undone.
sh("nft flush ruleset");
await work.names.check();
assert.ok(await waitUntil(async () => (await ask(15_433)) === "ECONNREFUSED", 30_000));

// The node bids for the port's owner, who gets it.
const requests = [{ pool: "default", reservation: assignmentOf().reservation, needs: ["port:15433/tcp", "isolation:qemu"] }];
assert.deepEqual((await work.bid({ v: 1, pools: {}, requests }, 60_000)).lacks, {});
await serve("pg", null, [{ name: "sql", protocol: "tcp", host: 15_433 }], ["15433"]);
assert.equal(await ask(15_433), "pg");
assert.ok(await waitUntil(async () => reportOf("red")?.phase === "failed", 30_000));
assert.match(reportOf("red")?.message ?? "", /port 15433, which belongs to another workload/);
assert.equal(reportOf("teller")?.phase, "running");

// Nor does a socket that does not listen keep the owner out. Only newer kernels and ss show one that is merely bound.
const sockets = "use IO::Socket::INET; $| = 1;";
const showsBound =
  spawnSync("perl", [
    "-e",
    `${sockets} $s = IO::Socket::INET->new(LocalPort => 15435); exec "ss -Htan sport = :15435" unless fork; wait`,
  ]).stdout.length > 0;
createServer((socket) => socket.on("error", () => undefined)).listen(9_201);
const holders = [
  ["connected", 15_436, 'PeerAddr => "127.0.0.1:9201"'],
  ...(showsBound ? [["bound", 15_437, 'Proto => "tcp"'] as const] : []),
] as const;
for (const [name, port, how] of holders) {
  await start(
    name,
    "bank",
    [],
    [
      "perl",
      "-e",
      `${sockets} $s = IO::Socket::INET->new(LocalPort => ${port}, ${how}) or die $!;
      setsockopt $s, SOL_SOCKET, SO_LINGER, pack("ii", 1, 0); print "up\\n"; sleep`,
    ],
  );
  await serve(`after-${name}`, null, [{ name: "sql", protocol: "tcp", host: port }], [`${port}`]);
  assert.equal(await ask(port), `after-${name}`);
}

// Datagrams that answer its own reach it at a port of the kernel's choice, but not at one that it has picked.
const client = createSocket("udp4").on("message", (_, { port }) =>
  client.send(`to ${port === 15_438 ? "picked" : "any"}`, port, "127.0.0.1"),
);
await new Promise<void>((bound) => client.bind(9_200, bound));
const caller = `${sockets} ($picked, $any) = map IO::Socket::INET->new(Proto => "udp", LocalPort => $_, PeerAddr => "127.0.0.1:9200"), 15438, 0;
  for ($picked, $any) { $_->send("hello") } $any->recv($got, 99); $picked->recv($stolen, 99, MSG_DONTWAIT); print "$got$stolen"`;
assert.equal(await text((await work.exec("teller.0.aa", { command: ["perl", "-e", caller] })).stdout), "to any");

// Its /tmp lies on the node's disk, and counts against its reservation.
const filling = await work.exec("teller.0.aa", { command: ["sh", "-c", "head -c 3000000 /dev/zero >/tmp/file"] });
assert.equal(await filling.exited, 0);
await work.checkDiskUse();
assert.ok(await waitUntil(async () => reportOf("teller")?.phase === "failed", 30_000));
assert.match(reportOf("teller")?.message ?? "", /more than its disk reservation/);

order(work, {});
assert.ok(await waitUntil(async () => !sh("nft list tables").includes("-ports"), 30_000));
await work.close();
process.exit(0);
