/**
 * `npm run bench -- fairness [--build NAME=FILE]…`: one client declares 4,000 workloads at once on 100 simulated nodes, through a follower
 * and through the leader. Meanwhile another client writes a setting through the same member, 20 times a second.
 */
import { join } from "node:path";
import type { Command } from "@aether/core/internal/kernel/command";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { clientTls } from "@aether/node/internal/base/pki/tls";
import { openStreamClient, type StreamAnswer, type StreamClient } from "@aether/node/internal/cluster/client/stream-client";
import type { AetherCluster } from "./aether-cluster.ts";
import { Market } from "./auctions/market.ts";
import { machineLine } from "./machine.ts";
import { whole } from "./markdown.ts";
import { parseBench } from "./options.ts";
import { pause, Stage } from "./stage.ts";
import { median, quantile } from "./statistics.ts";

const declarations = 4_000;
const nodes = 100;
const writeEveryMs = 50;

async function connect({ harness }: AetherCluster, name: string, place: number): Promise<StreamClient> {
  const tls = clientTls(await harness.material("operator", name), { clusterId: harness.clusterId });
  return openStreamClient({ endpoints: [harness.node(`n${place + 1}`).address], tls, followLeader: false, deadlineMs: 120_000 });
}

/** Resolves with the milliseconds until the answer. */
async function timeCommand(client: StreamClient, command: Command): Promise<number> {
  const beganAt = performance.now();
  const answer = await new Promise<StreamAnswer>((resolve) => client.submit(command, command.id, resolve));
  if (!answer.ok) throw new Error(answer.rejection.message);
  return performance.now() - beganAt;
}

async function measure(bursting: StreamClient, other: StreamClient): Promise<string> {
  await timeCommand(other, { type: "SetSetting", id: "warm", value: 0 });
  const writes: Promise<number>[] = [];
  const spec = specOf({ replicas: 1 });
  const commands = Array.from({ length: declarations }, (_, number) => DeclareWorkload.of(`work-${number}`, { spec }));
  const burst = Promise.all(commands.map((command) => timeCommand(bursting, command)));
  // A write does not wait for the one before it, or a long delay would count only once.
  while (bursting.inFlight > 0) {
    writes.push(timeCommand(other, { type: "SetSetting", id: `key-${writes.length}`, value: 0 }));
    await pause(writeEveryMs);
  }
  const times = await Promise.all(writes);
  const burstMs = Math.max(...(await burst));
  return `burst ${whole(burstMs)} ms; other writes: median ${whole(median(times))} ms, p99 ${whole(quantile(times, 0.99))} ms`;
}

async function measureThrough(role: string, cluster: AetherCluster): Promise<string> {
  const { fleet } = new Market(cluster, await cluster.harness.material("operator", "bench"));
  const leader = await fleet.leader();
  const place = role === "leader" ? leader.place : (leader.place + 1) % 3;
  const bursting = await connect(cluster, "bursting", place);
  const other = await connect(cluster, "other", place);
  try {
    await fleet.add(nodes);
    const figures = await measure(bursting, other);
    return `${figures}; elections: ${(await fleet.leader()).term - leader.term}`;
  } finally {
    bursting.close();
    other.close();
    fleet.stop();
  }
}

const ownProgram = join(import.meta.dirname, "../packages/node/dist/aetherd.js");
const parsed = parseBench(process.argv.slice(2), { program: ownProgram, results: "", scratch: "" });
if (!parsed.ok) throw new Error(parsed.why);
const stage = new Stage({ ...parsed.request.options, etcd: false });
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.once(signal, () => void stage.dispose().finally(() => process.exit(130)));
console.log(machineLine());
for (const role of ["follower", "leader"]) {
  for (const { name, program } of stage.options.builds) {
    try {
      console.log(`${name}, through the ${role}: ${await measureThrough(role, await stage.aether(program, undefined, true))}`);
    } finally {
      await stage.dispose();
    }
  }
}
