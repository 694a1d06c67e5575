/**
 * The part `fairness`: writes and a failover beside a busy client. That client declares 4,000 workloads on 100 simulated nodes,
 * lists them, and searches logs. Meanwhile another client writes through the same member, 20 times a second. One singleton fails
 * over in the quiet cluster, and another during the declarations.
 */
import { beatMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { LabelAgent } from "@aether/core/internal/cluster/agent/commands";
import { SetFenceLevels } from "@aether/core/internal/fencing/levels/commands";
import { SetPool } from "@aether/core/internal/workloads/pool/commands";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { clientTls, type TlsMaterial } from "@aether/node/internal/base/pki/tls";
import { openStreamClient, type StreamClient } from "@aether/node/internal/cluster/client/stream-client";
import { eventually } from "@aether/node/internal/testing/cluster-harness";
import type { AetherCluster } from "../aether-cluster.ts";
import type { BenchHost } from "../agents/bench-host.ts";
import { Fleet } from "../agents/fleet.ts";
import { spentOn, step } from "../agents/meters.ts";
import { Bidder } from "../auctions/bidder.ts";
import { withOwnBuild } from "../builds.ts";
import { pause, type Stage } from "../stage.ts";
import { median, quantile } from "../statistics.ts";
import { declarations, declareAll, readRepeatedly, searchLogs, serveSearches, timeCommand } from "./loads.ts";
import { roles, type FairnessData, type Role, type TrialFigures, type WriteTimes } from "./tables.ts";

const nodes = 100;
const writeEveryMs = 50;
const patienceMs = 120_000;

export async function measureFairness(stage: Stage): Promise<FairnessData> {
  const trials: FairnessData["trials"][number][] = [];
  for (let round = 1; round <= stage.options.rounds; round++) {
    for (const role of roles) {
      for (const { name, program } of withOwnBuild(stage.options.builds)) {
        const cluster = await stage.aether(program, undefined, true);
        const trial = new Trial(cluster, await cluster.harness.material("operator", "bench"));
        const figures = await step(`round ${round}, ${name}, through the ${role}`, trial.run(role)).finally(() => trial.stop());
        await stage.end(cluster);
        trials.push({ build: name, role, ...figures });
      }
    }
  }
  return { trials };
}

class Trial {
  readonly #fleet: Fleet;
  readonly #clients: StreamClient[] = [];
  /** The node of each workload's newest placement. */
  readonly #placedOn = new Map<string, string>();

  constructor(cluster: AetherCluster, operator: TlsMaterial) {
    this.#fleet = new Fleet(cluster, operator, (name, identity, key) => {
      const work = new Bidder(({ workload }) => this.#placedOn.set(workload, name));
      return { work, topics: new Map([...work.topics, ["stream", serveSearches(this.#fleet, name, identity, key)]]) };
    });
  }

  async run(role: Role): Promise<TrialFigures> {
    const fleet = this.#fleet;
    await fleet.add(nodes);
    const leader = await fleet.leader();
    const place = role === "leader" ? leader.place : (leader.place + 1) % 3;
    const { address } = fleet.cluster.harness.node(`n${place + 1}`);
    const busy = await this.#connect("busy", address);
    const other = await this.#connect("other", address);

    const first = await this.#placeSingleton("first", fleet.hosts.slice(1, 3));
    const second = await this.#placeSingleton("second", fleet.hosts.slice(3, 5));
    await killAfterHeartbeat(first);
    const quietFailover = this.#timeFailover("first", first);
    const busyFailover = async (): Promise<number> => {
      // The burst begins when the first failover ends, and the second one is due a few seconds later.
      await pause(beatMs / 2);
      await killAfterHeartbeat(second);
      return this.#timeFailover("second", second);
    };
    const [quietFailoverMs, busyFailoverMs, burst] = await Promise.all([
      quietFailover,
      busyFailover(),
      quietFailover.then(() => writeDuring(other.client, this.#burst(busy.client))),
    ]);

    const list = () => fleet.read(place, "/v1/workloads");
    const lists = await writeDuring(other.client, readRepeatedly(list));
    const search = () => searchLogs(address, busy.tls, fleet.hosts[0]!.name);
    const searches = await writeDuring(other.client, readRepeatedly(search));
    const elections = (await fleet.leader()).term - leader.term;
    return { burst, lists, searches, quietFailoverMs, busyFailoverMs, elections };
  }

  stop(): void {
    for (const client of this.#clients) client.close();
    this.#fleet.stop();
  }

  async #connect(name: string, address: string) {
    const { harness } = this.#fleet.cluster;
    const tls = clientTls(await harness.material("operator", name), { clusterId: harness.clusterId });
    const client = openStreamClient({ endpoints: [address], tls, followLeader: false, deadlineMs: patienceMs });
    this.#clients.push(client);
    await timeCommand(client, { type: "SetSetting", id: name, value: 0 });
    return { client, tls };
  }

  async #burst(client: StreamClient) {
    const wanted = this.#placedOn.size + declarations;
    const { result, ms, cpuMs } = await spentOn(this.#fleet.cluster.pids, async () => {
      const declared = await declareAll(client);
      await eventually("all are placed", patienceMs, () => this.#placedOn.size === wanted || undefined);
      return declared;
    });
    return { declaredMs: result, placedMs: ms, cpuMs };
  }

  /** It has a pool of two nodes to itself, so that the burst's auctions do not wait for a dead node's bid. Resolves with its node. */
  async #placeSingleton(pool: string, pair: readonly BenchHost[]): Promise<BenchHost> {
    const fleet = this.#fleet;
    await fleet.submit(SetPool.of(pool, { pool: { ...defaultPool, fenceGuardPercent: 100 } }));
    for (const { name } of pair) {
      await fleet.submit(LabelAgent.of(name, { pool }));
      await fleet.submit(SetFenceLevels.of(name, { levels: [{ type: "lease", by: "epochs" }] }));
    }
    const spec = specOf({ constraints: { ...specOf().constraints, pool } }, { singleton: true });
    await fleet.submit(DeclareWorkload.of(pool, { spec }));
    return eventually(`${pool} is placed`, 15_000, () => pair.find(({ name }) => name === this.#placedOn.get(pool)));
  }

  async #timeFailover(workload: string, host: BenchHost): Promise<number> {
    const diedAt = performance.now();
    await eventually(`${workload} fails over`, 60_000, () => this.#placedOn.get(workload) !== host.name || undefined);
    return performance.now() - diedAt;
  }
}

/** Each failover then waits for a whole lease. */
async function killAfterHeartbeat(host: BenchHost): Promise<void> {
  const { leaseUntil } = host;
  await eventually("a heartbeat is confirmed", patienceMs, () => host.leaseUntil > leaseUntil || undefined);
  host.stop();
}

async function writeDuring<A>(client: StreamClient, load: Promise<A>): Promise<A & WriteTimes> {
  const writes: Promise<number>[] = [];
  // A write does not wait for the one before it, or a long delay would count only once.
  const timer = setInterval(() => {
    const write = timeCommand(client, { type: "SetSetting", id: "probe", value: performance.now() });
    // Its failure is thrown below. Until then it must not end this program, whose members would outlive it.
    write.catch(() => undefined);
    writes.push(write);
  }, writeEveryMs);
  const done = await load.finally(() => clearInterval(timer));
  const times = await Promise.all(writes);
  return { ...done, medianMs: median(times), p99Ms: quantile(times, 0.99) };
}
