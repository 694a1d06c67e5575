/** Guards of what a node costs when little happens. They count bytes, wake-ups, entries and collections, not time. */
import { statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { partBytes } from "@aether/core/internal/workloads/artifact/names";
import { clientTls } from "@aether/node/internal/base/pki/tls";
import { openHttpClient } from "@aether/node/internal/cluster/client/http-client";
import { Operator } from "../packages/cli/src/testing/operator.ts";
import type { AetherCluster } from "./aether-cluster.ts";
import type { Inspector } from "./inspector.ts";
import { fixed } from "./markdown.ts";
import { wakeUpsOf } from "./process-costs.ts";
import type { Guard } from "./results.ts";
import { pause, type Stage } from "./stage.ts";
import { highest } from "./statistics.ts";

const MiB = 2 ** 20;
const idleSeconds = 15;
const replicas = 60;
const uploadParts = 200;

const atMost = (name: string, most: number, what: string, measured: number): Guard => ({
  name,
  rule: `at most ${most} ${what}`,
  measured: fixed(measured, 1),
  // Zero is what a counter says that sees nothing.
  holds: measured > 0 && measured <= most,
});

/** `cluster` has just been formed from `program`. The leader is measured: it also runs the controllers, and so has the largest heap. */
export async function guardNewLeader(
  cluster: AetherCluster,
  inspectors: readonly Inspector[],
  program: string,
): Promise<Guard[]> {
  const leader = await cluster.leader();
  const inspector = inspectors[leader]!;
  // V8 leaves the least room between two collections in a process that has been idle.
  for (let turn = 0; turn < 3; turn++) await inspector.heapBytes().then(() => pause(4_000));
  const bytes = (await inspector.heapBytes()) + statSync(program).size;
  await inspector.evaluate(`globalThis.fullCollections = 0;
    new PerformanceObserver((list) => {
      fullCollections += list.getEntries().filter(({ detail }) => detail.kind === perf_hooks.constants.NODE_PERFORMANCE_GC_MAJOR).length;
    }).observe({ type: "gc" }); var perf_hooks = process.getBuiltinModule("perf_hooks");`);
  await sendParts(cluster, leader);
  // One more collection, which an observer that works must count.
  await inspector.heapBytes().then(() => pause(200));
  return [
    // A twentieth above the 45.7 MiB that were measured.
    atMost("code", 48, "MiB of heap and source in a new leader", bytes / MiB),
    atMost(
      "buffers",
      8,
      `full collections while a member receives ${uploadParts} MiB`,
      Number(await inspector.evaluate("fullCollections")),
    ),
  ];
}

async function sendParts({ harness }: AetherCluster, place: number): Promise<void> {
  const tls = clientTls(await harness.material("operator", "bench"), { clusterId: harness.clusterId });
  const client = openHttpClient({ endpoints: [harness.nodes[place]!.address], tls });
  const path = apiPaths.artifacts.append(`sha256:${"0".repeat(64)}`);
  const body = Buffer.alloc(partBytes);
  try {
    for (let part = 0; part < uploadParts; part++) {
      const answer = await client.call("PUT", `${path}?offset=${part * partBytes}&bytes=${uploadParts * partBytes}`, { body });
      if (!answer.ok) throw new Error(answer.rejection.message);
    }
  } finally {
    client.close();
  }
}

/** Three nodes that are members and agents, always of the default build. */
export async function guardLocalCluster(stage: Stage): Promise<Guard[]> {
  const operator = new Operator(
    "guards",
    '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n',
  );
  const running = stage.watch({ stop: () => operator.dispose() });
  const aether = async (...words: string[]): Promise<string> => (await operator.succeed(...words)).stdout;
  const logIndex = async (): Promise<number> =>
    (JSON.parse(await aether("setting", "list", "-o", "json")) as { index: number }).index;
  try {
    await aether("cluster", "bootstrap", operator.file);
    await aether("pool", "set", "default", "--cpu-overcommit", "100");
    await pause(5_000);
    const [ofMember = NaN, ofAgent = NaN] = await Promise.all(
      (["instances", "agent-instances"] as const).map((kind) =>
        mostWakeUps(operator.instances(kind).map(({ process }) => process!.pid)),
      ),
    );
    const before = await logIndex();
    const file = join(operator.folder, "many.toml");
    writeFileSync(file, `command = ["sleep", "600"]\nreplicas = ${replicas}\nmemory = "16MiB"\n`);
    await aether("run", file);
    await pause(2_000);
    return [
      atMost("idle member", 45, "wake-ups a second", ofMember),
      atMost("idle agent", 4, "wake-ups a second", ofAgent),
      atMost("quiet starts", 1.5, `entries for each of ${replicas} replicas`, ((await logIndex()) - before) / replicas),
    ];
  } finally {
    await stage.end(running);
  }
}

async function mostWakeUps(pids: readonly number[]): Promise<number> {
  const before = pids.map(wakeUpsOf);
  await pause(idleSeconds * 1_000);
  return highest(pids.map((pid, at) => (wakeUpsOf(pid) - before[at]!) / idleSeconds));
}
