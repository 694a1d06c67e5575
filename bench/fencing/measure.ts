/**
 * The part `fencing`. In a local cluster with default times, one node of a pool of two runs all its singletons, and dies. The
 * provider switches it off, and the other node starts them. Then that node dies, with the lease as its only level. A workload is
 * a shell that serves once it has written a line. The guard against mass fencing is off, because several pools lose a node at
 * once. The samples of one death share its detection, so p99 is close to the slowest of the few deaths.
 */
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beatMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { LabelAgent } from "@aether/core/internal/cluster/agent/commands";
import { SetFenceLevels } from "@aether/core/internal/fencing/levels/commands";
import { SetPool } from "@aether/core/internal/workloads/pool/commands";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { MiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { sendSignal } from "@aether/node/internal/agent/workloads/runtime/processes";
import { eventually } from "@aether/node/internal/testing/cluster-harness";
import { LocalCluster, patienceMs, type SeenEvent } from "@aether/sim/internal/chaos/workloads/local-cluster";
import { checkWrites, parseWrites, writeOnce } from "@aether/sim/internal/chaos/workloads/writes";
import { inParallel } from "../agents/meters.ts";
import { pause, report, type Stage } from "../stage.ts";
import type { Death, FencingData } from "./figures.ts";

/** `apartMs`: between the deaths in two pools, so that their starts do not compete for this computer. */
const sizes = [
  { workloads: 1, pools: 10, apartMs: 500 },
  { workloads: 50, pools: 4, apartMs: 4_000 },
  { workloads: 500, pools: 2, apartMs: 20_000 },
];

export async function measureFencing(stage: Stage): Promise<FencingData> {
  const deaths: Death[] = [];
  for (const size of stage.options.quick ? [{ workloads: 500, pools: 1, apartMs: 0 }] : sizes) {
    report(`${2 * size.pools} deaths; workloads on each node: ${size.workloads}`);
    const cluster = stage.watch(new LocalCluster());
    const measured = deathsIn(cluster, size).catch((error: unknown) => {
      report(`logs: ${cluster.keepLogs()}`);
      throw error;
    });
    deaths.push(...(await measured));
    await stage.end(cluster);
  }
  return { deaths };
}

async function deathsIn(cluster: LocalCluster, { workloads, pools, apartMs }: (typeof sizes)[number]): Promise<readonly Death[]> {
  await cluster.form(2 * pools);
  const pairs = Array.from({ length: pools }, (_, n) => new Pair(cluster, n, workloads));
  // A new leader holds fences back at first.
  const settled = pause(beatMs);
  for (const pair of pairs) await pair.fill();
  await settled;
  const inTurn = (level: Death["level"]) => Promise.all(pairs.map((pair, n) => pause(n * apartMs).then(() => pair.kill(level))));
  const first = await inTurn("provider");
  await Promise.all(pairs.map((pair) => pair.revive()));
  return [...first, ...(await inTurn("lease"))];
}

/** A pool of two nodes, one for each level. All its workloads are on one of them. */
class Pair {
  readonly #cluster: LocalCluster;
  readonly #pool: string;
  readonly #nodes: Readonly<Record<Death["level"], string>>;
  readonly #workloads: readonly string[];
  readonly #file: string;

  constructor(cluster: LocalCluster, n: number, workloads: number) {
    this.#cluster = cluster;
    this.#pool = `p${n}`;
    this.#nodes = { provider: `a${2 * n + 1}`, lease: `a${2 * n + 2}` };
    this.#workloads = Array.from({ length: workloads }, (_, at) => `p${n}-${at}`);
    this.#file = join(cluster.folder, `p${n}.log`);
  }

  async fill(): Promise<void> {
    const { submit } = this.#cluster;
    const pool = this.#pool;
    const { provider, lease } = this.#nodes;
    const command = ["sh", "-c", `${writeOnce}; exec sleep 900`, this.#file];
    const resources = { cpuMillis: 0, memoryBytes: 4 * MiB, diskBytes: 0 };
    const spec = specOf({ constraints: { ...specOf().constraints, pool } }, { command, resources, singleton: true });
    writeFileSync(this.#file, "");
    // Half of the cluster dies at once, which the guard would take for a fault of the network.
    await submit(SetPool.of(pool, { pool: { ...defaultPool, fenceGuardPercent: 100 } }));
    await submit(LabelAgent.of(provider, { pool }));
    await inParallel(this.#workloads, async (name) => void (await submit(DeclareWorkload.of(name, { spec }))));
    await this.#reported(0);
    await submit(LabelAgent.of(lease, { pool }));
    await submit(SetFenceLevels.of(lease, { levels: [{ type: "lease", by: "epochs" }] }));
  }

  async kill(level: Death["level"]): Promise<Death> {
    const node = this.#nodes[level];
    const from = this.#cluster.events.length;
    const diedAt = performance.now();
    // A dead machine takes no CPU from the others, as its deadman would here. The stopped agent keeps its power on.
    const agent = this.#cluster.pidOf({ role: "agent", node })!;
    sendSignal(agent, "SIGSTOP");
    for (const pid of this.#cluster.processesOf(node, "all")) if (pid !== agent) sendSignal(pid, "SIGKILL");
    const served = await this.#served(node);
    const reportedAt = await this.#reported(from);
    const [violation] = checkWrites(parseWrites(readFileSync(this.#file, "utf8"))).violations;
    if (violation !== undefined) throw new Error(`${violation.workload}: ${violation.detail}`);
    const events = this.#cluster.events.slice(from).filter((event) => event.id === node || this.#isOwn(event));
    const since = (at: number): number => Math.round(at - diedAt);
    const last = (wanted: string): number => since(events.findLast(({ type }) => type === wanted)?.at ?? Number.NaN);
    return {
      level,
      suspectedMs: last("AgentSuspected"),
      offMs: level === "lease" ? null : last("FenceReadOff"),
      provenMs: last("FenceProven"),
      placedMs: last("PlacementMade"),
      servingMs: served.map(since),
      reportedMs: since(reportedAt),
    };
  }

  async revive(): Promise<void> {
    const node = this.#nodes.provider;
    await this.#cluster.start({ role: "agent", node });
    await eventually(`${node} is back`, patienceMs, () =>
      this.#cluster.events.find(({ type, id }) => type === "FenceClosed" && id === node),
    );
  }

  /** When each workload next writes from another node. */
  #served(dead: string): Promise<readonly number[]> {
    const times = new Map<string, number>();
    let read = statSync(this.#file).size;
    return eventually(`the workloads of ${dead} serve again`, patienceMs, () => {
      const text = readFileSync(this.#file, "utf8").slice(read);
      read += text.lastIndexOf("\n") + 1;
      for (const { workload, node } of parseWrites(text))
        if (node !== dead && !times.has(workload)) times.set(workload, performance.now());
      return times.size === this.#workloads.length ? [...times.values()] : undefined;
    });
  }

  /** When the events after so many have said of each workload that it runs. */
  #reported(from: number): Promise<number> {
    const running = new Set<string>();
    let next = from;
    return eventually(`the workloads of pool ${this.#pool} are reported`, patienceMs, () => {
      for (const event of this.#cluster.events.slice(next)) {
        next += 1;
        if (this.#isOwn(event) && (event["state"] as { phase?: string } | undefined)?.phase === "running") running.add(event.id);
        if (running.size === this.#workloads.length) return event.at;
      }
      return undefined;
    });
  }

  #isOwn({ id }: SeenEvent): boolean {
    return id.startsWith(`${this.#pool}-`);
  }
}
