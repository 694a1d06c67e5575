/**
 * `npm run bench -- instances [--agents N] [--each=N] [--replicas=N] [--idle=SECONDS] [--build NAME=FILE]`: twenty instances for each
 * simulated node, in workloads of 1,000 replicas, until all are placed and reported; then the cluster idles. The lists and
 * the verdict of `aether health` are timed afterwards.
 */
import { join } from "node:path";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import type { WorkloadsAnswer } from "@aether/core/internal/scheduling/workload/routes";
import { sweepEveryMs } from "@aether/node/internal/cluster/runner/runner";
import { requireOpenFiles, spentOn } from "./agents/meters.ts";
import { Market } from "./auctions/market.ts";
import { commitLine, machineLine } from "./machine.ts";
import { fixed, whole } from "./markdown.ts";
import { parseBench } from "./options.ts";
import { residentMiB } from "./process-costs.ts";
import { pause, Stage } from "./stage.ts";
import { median, sum } from "./statistics.ts";

const program = join(import.meta.dirname, "../packages/node/dist/aetherd.js");
const ownFlags = process.argv.filter((word) => /^--(each|replicas|idle)=[1-9]\d*$/.test(word));
const valueOf = (flag: string): string | undefined => ownFlags.find((word) => word.startsWith(flag))?.split("=")[1];
const words = process.argv.slice(2).filter((word) => !ownFlags.includes(word));
const parsed = parseBench(words, { program, results: "", scratch: "" });
if (!parsed.ok) throw new Error(parsed.why);
const { options } = parsed.request;
requireOpenFiles(options.agents);

const replicas = Number(valueOf("--replicas") ?? 1_000);
const instancesPerNode = Number(valueOf("--each") ?? 20);
/** Alert conditions are checked up to 5 s after a change, and that work belongs to the load. */
const settleMs = 15_000;
/** A checkpoint follows the last change within a minute. Only then is the cluster idle. */
const checkpointMs = 55_000;
/** By default a whole period, so that the idle time holds exactly one sweep. */
const idleMs = 1_000 * Number(valueOf("--idle") ?? sweepEveryMs / 1_000);
const withinMs = 240_000;
const workloads = Math.ceil((instancesPerNode * options.agents) / replicas);
const wanted = workloads * replicas;

async function measure(market: Market): Promise<void> {
  const { fleet } = market;
  const { place, term } = await fleet.leader();
  const began = performance.now();
  const seconds = (): string => fixed((performance.now() - began) / 1_000, 1);
  const countReady = async (): Promise<number> =>
    sum((await fleet.read<typeof WorkloadsAnswer.Type>(place, "/v1/workloads")).workloads.map(({ ready }) => ready));
  const { cpuMs } = await spentOn(fleet.cluster.pids, async () => {
    const placed = (await market.place(workloads, specOf({ replicas }), wanted, withinMs)).length;
    console.log(
      `${whole(placed)} of ${whole(wanted)} instances are placed on ${whole(options.agents)} nodes after ${seconds()} s`,
    );
    let ready = await countReady();
    for (; ready < wanted && performance.now() - began < withinMs; ready = await countReady()) await pause(1_000);
    console.log(`${whole(ready)} are reported after ${seconds()} s`);
    await pause(settleMs);
  });
  console.log(`CPU of all members for each: ${fixed(cpuMs / wanted, 2)} ms; elections: ${(await fleet.leader()).term - term}`);
  console.log(`resident: ${fleet.cluster.pids.map((pid) => whole(residentMiB(pid))).join(" / ")} MiB`);
  await pause(checkpointMs);
  const idle = await spentOn(fleet.cluster.pids, () => pause(idleMs));
  console.log(`CPU of all members while idle: ${fixed((1_000 * idle.cpuMs) / idle.ms, 1)} ms a second`);
  for (const path of ["/v1/workloads", "/v1/nodes?role=agent", "/v1/verdict"]) {
    // One reading can meet a garbage collection, or another program on this computer.
    const readings = [];
    for (let round = 0; round < 7; round++)
      readings.push(await spentOn([fleet.cluster.pids[place]!], () => fleet.read(place, path)));
    const leaderCpuMs = median(readings.map((reading) => reading.cpuMs));
    console.log(
      `GET ${path}: ${whole(median(readings.map(({ ms }) => ms)))} ms, with ${whole(leaderCpuMs)} ms of the leader's CPU`,
    );
  }
}

const stage = new Stage({ ...options, etcd: false });
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.once(signal, () => void stage.dispose().finally(() => process.exit(130)));
let market: Market | undefined;
try {
  console.log(`${commitLine(options.builds[0]?.program)}\n${machineLine()}`);
  const cluster = await stage.aether(undefined, undefined, true);
  market = new Market(cluster, await cluster.harness.material("operator", "bench"));
  await market.fleet.add(options.agents);
  await measure(market);
} finally {
  market?.fleet.stop();
  await stage.dispose();
}
