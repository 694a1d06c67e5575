/**
 * The part `names`. dnsperf asks a node's resolver and dnsmasq for the same 50 names, in turns. Then an instance is killed, alone
 * and with its agent stopped, while another node's resolver is asked every 5 ms.
 */
import { execFile } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { MiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { sendSignal } from "@aether/node/internal/agent/workloads/runtime/processes";
import { digShort, freePorts, startServer } from "@aether/node/internal/delivery/dns/testing/servers";
import { eventually } from "@aether/node/internal/testing/cluster-harness";
import { LocalCluster, patienceMs } from "@aether/sim/internal/chaos/workloads/local-cluster";
import { pause, report, type Stage } from "../stage.ts";
import { quantile } from "../statistics.ts";
import type { Load, NamesData } from "./figures.ts";

const services = 50;
const pace = 5_000;
const names = Array.from({ length: services }, (_, n) => `s${n}`);

export async function measureNames(stage: Stage): Promise<NamesData> {
  const { quick } = stage.options;
  const cluster = stage.watch(new LocalCluster());
  await cluster.form(2);
  const file = join(cluster.folder, "resolver");
  for (const name of names)
    await declare(cluster, name, "a1", {
      command: ["sh", "-c", 'echo $AETHER_DNS >"$0.$$"; mv "$0.$$" "$0"; exec sleep 900', file],
    });
  const server = await eventually("a workload names its resolver", patienceMs, () =>
    existsSync(file) ? readFileSync(file, "utf8").trim() : undefined,
  );
  const client = new Resolver({ timeout: 1_000, tries: 1 });
  client.setServers([server]);
  for (const name of names) await until(client, name, true);
  const sides = await compare(cluster.folder, server, quick);
  const deaths = await measureDeaths(cluster, client, quick);
  await stage.end(cluster);
  return { services, pace, sides, deaths };
}

async function compare(folder: string, ours: string, quick: boolean): Promise<NamesData["sides"]> {
  const [port] = await freePorts(1);
  const queries = join(folder, "queries");
  writeFileSync(queries, names.map((name) => `${name}.service.aether A\n`).join(""));
  const theirs = `127.0.0.1:${port}`;
  const options = [
    "--keep-in-foreground",
    "--conf-file=/dev/null",
    "--pid-file=",
    "--no-resolv",
    "--no-hosts",
    "--bind-interfaces",
  ];
  const words = [
    ...options,
    "--listen-address=127.0.0.1",
    `--port=${port}`,
    ...names.map((name) => `--host-record=${name}.service.aether,127.0.0.1`),
  ];
  const stop = await startServer(
    "/usr/sbin/dnsmasq",
    words,
    async () => (await digShort(theirs, "s0.service.aether"))[0] === "127.0.0.1",
  );
  const sides = Object.entries({ aether: ours, dnsmasq: theirs }).map(([name, server]) => ({
    name,
    server,
    flat: [] as Load[],
    paced: [] as Load[],
  }));
  try {
    await load(ours, queries, ["-l", "1"]);
    for (let round = 1; round <= (quick ? 1 : 3); round++)
      for (const { name, server, flat, paced } of sides) {
        report(`round ${round}: ${name}`);
        flat.push(await load(server, queries, ["-l", quick ? "1" : "3"]));
        paced.push(await load(server, queries, ["-l", quick ? "1" : "3", "-Q", String(pace)]));
      }
  } finally {
    await stop();
  }
  return sides.map(({ name, flat, paced }) => ({ name, flat, paced }));
}

/** dnsperf writes the latency of each query into a file, which is read afterwards. */
async function load(server: string, queries: string, options: readonly string[]): Promise<Load> {
  const [host = "", port = ""] = server.split(":");
  const output = `${queries}.out`;
  await promisify(execFile)("sh", [
    "-c",
    'exec dnsperf "$@" >"$0"',
    output,
    "-v",
    "-q",
    "20",
    "-s",
    host,
    "-p",
    port,
    "-d",
    queries,
    ...options,
  ]);
  const text = readFileSync(output, "utf8");
  const ms = Array.from(text.matchAll(/^> NOERROR \S+ A ([\d.]+)$/gm), ([, seconds]) => 1_000 * Number(seconds));
  const figure = (label: string): number => Number(new RegExp(String.raw`${label}:\s+([\d.]+)`).exec(text)?.[1]);
  if (ms.length !== figure("Queries completed")) throw new Error(`${server} has answered some queries with an error`);
  return {
    perSecond: figure("Queries per second"),
    p50Ms: quantile(ms, 0.5),
    p99Ms: quantile(ms, 0.99),
    lost: figure("Queries lost"),
  };
}

async function measureDeaths(cluster: LocalCluster, client: Resolver, quick: boolean): Promise<NamesData["deaths"]> {
  const agent = { role: "agent", node: "a2" } as const;
  await declare(cluster, "victim", "a2", {
    command: [process.execPath, "-e", "net.createServer((socket) => socket.destroy()).listen(process.env.PORT, '127.0.0.1')"],
    resources: { cpuMillis: 0, memoryBytes: 128 * MiB, diskBytes: 0 },
    restart: { when: "always", attempts: null, delayMs: 500, delayMaxMs: 500 },
  });
  const pid = (): number =>
    Number.parseInt(readFileSync(globSync(join(cluster.folderOf(agent), "data/tasks/victim.*/pid"))[0]!, "utf8"));
  const timed = async (waitMs: number, kill: () => unknown): Promise<number> => {
    await until(client, "victim", true);
    await pause(waitMs);
    const diedAt = performance.now();
    await kill();
    await until(client, "victim", false);
    return Math.round(performance.now() - diedAt);
  };
  const deaths = { instance: [] as number[], node: [] as number[] };
  report("deaths");
  for (let n = 0; n < (quick ? 2 : 10); n++) deaths.instance.push(await timed(200, () => sendSignal(pid(), "SIGKILL")));
  for (let n = 0; n < (quick ? 1 : 4); n++) {
    // A stopped agent is silent, like a machine without power. The deaths fall on different parts of the leader's round.
    deaths.node.push(
      await timed(2_000 + 375 * n, () => [sendSignal(cluster.pidOf(agent)!, "SIGSTOP"), sendSignal(pid(), "SIGKILL")]),
    );
    sendSignal(cluster.pidOf(agent)!, "SIGCONT");
  }
  return deaths;
}

function declare(cluster: LocalCluster, name: string, node: string, template: Partial<Template>): Promise<unknown> {
  const small = {
    resources: { cpuMillis: 0, memoryBytes: 4 * MiB, diskBytes: 0 },
    ports: [{ name: "tcp", protocol: "tcp" }],
  } as const;
  const spec = specOf({ constraints: { ...specOf().constraints, nodes: [node] } }, { ...small, ...template });
  return cluster.submit(DeclareWorkload.of(name, { spec }));
}

async function until(client: Resolver, service: string, isListed: boolean): Promise<void> {
  for (const giveUpAt = performance.now() + patienceMs; performance.now() < giveUpAt; await pause(5)) {
    const code = await client.resolve4(`${service}.service.aether`).then(
      () => "found",
      (error: NodeJS.ErrnoException) => error.code,
    );
    if (code === (isListed ? "found" : "ENOTFOUND")) return;
  }
  throw new Error(`${service} is still ${isListed ? "missing" : "listed"}`);
}
