/**
 * The part `agents`, step by step. Three members serve the shipped agent over loopback TLS. All agents run in this process and
 * store nothing, so they share the cores with the members.
 *
 * The cost of sessions is compared with the floor, a process with nothing but `ws` over mutual TLS that gets as many sessions.
 * Commits alternate with a cluster that has no agents. The storm kills the leader and cuts every session at once. When this
 * process uses a whole core then, it sets the storm's length and the lapsed leases, and the members do not.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { beatMs, relayMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { daemonNodeOptions } from "@aether/node/internal/base/process/node-options";
import { freePort } from "@aether/node/internal/testing/cluster-harness";
import type { BenchCluster } from "../load.ts";
import { residentMiB } from "../process-costs.ts";
import { pause, type Stage } from "../stage.ts";
import { sum } from "../statistics.ts";
import { detection, leaderDeath, storm, victims } from "./failures.ts";
import type { AgentsData, CommitRound, IdleStep, InProcessStep } from "./figures.ts";
import { withoutHeartbeats } from "./fleet-timers.ts";
import { Fleet } from "./fleet.ts";
import { cpuDuring, inspectArguments, requireOpenFiles, spentOn, step, type Window } from "./meters.ts";
import { sample } from "./sample.ts";
import { floorCosts, memberCosts } from "./session-costs.ts";
import { viewTimes } from "./views.ts";

/** A full window holds one heartbeat with telemetry and one without, of each agent. */
const plans = {
  full: {
    window: { settleMs: beatMs + 1_000, ms: 2 * beatMs },
    until: "lost",
    inProcess: [5_000, 20_000],
    repeats: 3,
    heartbeats: 80_000,
  },
  quick: { window: { settleMs: 0, ms: 1_000 }, until: "suspected", inProcess: [1_000, 5_000], repeats: 1, heartbeats: 20_000 },
} as const;
const inFlight = 64;

export async function measureAgents(stage: Stage): Promise<AgentsData> {
  const { agents, quick } = stage.options;
  requireOpenFiles(agents);
  const inspectorPorts = [await freePort(), await freePort(), await freePort()];
  const cluster = await stage.aether(undefined, (place) => inspectArguments(inspectorPorts[place]!), true);
  const fleet = new Fleet(cluster, await cluster.harness.material("operator", "bench"));
  const real = await overSockets(stage, fleet, inspectorPorts).finally(() => fleet.stop());
  await stage.end(cluster);
  const plan = plans[quick ? "quick" : "full"];
  const runs: InProcessStep[] = [];
  for (let n = 0; n < plan.repeats; n++)
    for (const count of plan.inProcess)
      runs.push(await step(`${count} agents in process`, inProcessStep(count, plan.heartbeats)));
  const byCpu = runs.toSorted((a, b) => a.cpu - b.cpu);
  const inProcess = plan.inProcess.map((count) => byCpu.filter((run) => run.agents === count)[Math.floor(plan.repeats / 2)]!);
  return { ...real, inProcess };
}

async function overSockets(
  stage: Stage,
  fleet: Fleet,
  inspectorPorts: readonly number[],
): Promise<Omit<AgentsData, "inProcess">> {
  const { agents, quick } = stage.options;
  const { window, until } = plans[quick ? "quick" : "full"];
  // The row by which a restarted member shows that it serves.
  await fleet.cluster.load({ inFlight: 1, total: 1, warm: 0 });
  const idle = [await step("no agents", idleStep(fleet, { ...window, ms: window.ms / 2 }, false))];
  const batches: AgentsData["joins"][] = [];
  const sizes = [...[100, 1_000].filter((each) => each < agents), agents];
  for (const size of sizes) {
    batches.push(await step(`joins up to ${size}`, fleet.add(size - fleet.hosts.length)));
    idle.push(await step(`${size} idle agents`, idleStep(fleet, window, sizes.slice(-2).includes(size))));
  }
  await fleet.add(2 * victims);
  const sessions = Math.floor(0.4 * agents);
  const floor = await step(`${sessions} sessions at the floor`, floorCosts(fleet.cluster.harness, sessions, window));
  const dead = await fleet.cluster.leader();
  const move = await step("the leader dies", leaderDeath(fleet, dead));
  const member = await step(
    `${sessions} sessions at one member`,
    memberCosts(fleet, dead, inspectorPorts[dead]!, sessions, window),
  );
  const underLoad = async (): Promise<Pick<AgentsData, "views" | "commits">> => ({
    views: {
      alone: await step("single changes", viewTimes(fleet, 50, window.ms)),
      loaded: await step("1,000 changes a second", viewTimes(fleet, 1_000, window.ms)),
    },
    commits: await step("commits with and without agents", commits(stage, fleet.cluster)),
  });
  const [detected, loaded] = await Promise.all([detection(fleet, until), underLoad()]);
  return {
    telemetryBytes: JSON.stringify(sample).length,
    joins: batches.at(-1)!,
    idle,
    sessions,
    floor,
    member,
    move,
    ...loaded,
    detection: detected,
    storm: await step("the storm", storm(fleet)),
  };
}

async function idleStep(fleet: Fleet, window: Window, alsoQuiet: boolean): Promise<IdleStep> {
  const { place, applied } = await fleet.leader();
  const leaderFirst = <T>(all: readonly T[]): T[] => [...all.slice(place), ...all.slice(0, place)];
  const pids = leaderFirst(fleet.cluster.pids);
  const cpuOfAll = (during: Window): Promise<number[]> => Promise.all(pids.map((pid) => cpuDuring(pid, during)));
  const quiet = { settleMs: 1.3 * relayMs, ms: 0.4 * window.ms };
  return {
    agents: fleet.hosts.length,
    cpu: await cpuOfAll(window),
    quietCpu: alsoQuiet ? sum(await withoutHeartbeats(() => cpuOfAll(quiet))) : undefined,
    residentMiB: pids.map(residentMiB),
    sessions: leaderFirst(fleet.addresses).map((address) => fleet.hosts.filter(({ member }) => member === address).length),
    entries: (await fleet.leader()).applied - applied,
  };
}

async function commits(stage: Stage, withAgents: BenchCluster): Promise<AgentsData["commits"]> {
  const { rounds, seconds, quick } = stage.options;
  const clusters = { with: withAgents, without: await stage.aether(undefined, undefined, true) };
  const warmUp = { inFlight, total: quick ? 2_000 : 20_000 };
  await clusters.with.load(warmUp);
  const total = Math.ceil((await clusters.without.load(warmUp)).perSecond * seconds);
  const measured = { with: new Array<CommitRound>(), without: new Array<CommitRound>() };
  const measure = async (side: keyof typeof clusters): Promise<void> => {
    const { result, cpuMs } = await spentOn(clusters[side].pids, () => clusters[side].load({ inFlight, total }));
    measured[side].push({ perSecond: result.perSecond, p99: result.p99, cpuMs: (1_000 * cpuMs) / result.count });
  };
  for (let round = 0; round < rounds; round++) {
    await withoutHeartbeats(() => measure("without"));
    // Each agent sends a heartbeat before they are held again.
    await Promise.all([pause(beatMs), pause(relayMs).then(() => measure("with"))]);
  }
  await stage.end(clusters.without);
  return { inFlight, ...measured };
}

export async function inProcessStep(agents: number, heartbeats: number): Promise<InProcessStep> {
  const args = [
    ...daemonNodeOptions,
    "--expose-gc",
    join(import.meta.dirname, "in-process.ts"),
    String(agents),
    String(heartbeats),
  ];
  return JSON.parse((await promisify(execFile)(process.execPath, args, { timeout: 120_000 })).stdout) as InProcessStep;
}
