/** The loads of the part `auctions`. Each ends in bounded time, and says what it has not got by then. */
import type { AuctionWon } from "@aether/core/internal/workloads/auction/events";
import { SetPool } from "@aether/core/internal/workloads/pool/commands";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import type { WorkloadsAnswer } from "@aether/core/internal/scheduling/workload/routes";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import type { Latency } from "../agents/figures.ts";
import { latency, spentOn } from "../agents/meters.ts";
import type { Probe } from "../load.ts";
import { pause } from "../stage.ts";
import { highest, sum } from "../statistics.ts";
import type { AuctionsData, BiddersStep, Burst } from "./figures.ts";
import type { Market } from "./market.ts";

const withinMs = { burst: 15_000, single: 3_000, singles: 6_000 };

export async function burst(market: Market, probe: Probe, what: Burst["what"], wanted: number): Promise<Burst> {
  const spec = specOf({ replicas: what === "replicas" ? wanted : 1 });
  const { place, applied } = await market.fleet.leader();
  const writesBefore = probe.samples.length;
  const { result: times, cpuMs } = await spentOn([market.fleet.cluster.pids[place]!], async () => {
    const placed = await market.place(wanted / spec.replicas, spec, wanted, withinMs.burst);
    await market.settle();
    return placed;
  });
  const writes = probe.samples.slice(writesBefore);
  const logged = await market.loggedAfter(applied);
  const entriesWith = (type: string) => logged.filter(({ events }) => events.some((event) => event.type === type));
  const sizes = (type: string): number[] => entriesWith(type).map(({ bytes }) => bytes);
  // A node's report of itself follows from its placements. It shares an entry with their receipts.
  const receipts = new Set([...entriesWith("PlacementReported"), ...entriesWith("AgentReported")]);
  const reported = sum([...receipts].map(({ events }) => events.filter(({ type }) => type === "PlacementReported").length));
  return {
    what,
    wanted,
    placed: times.length,
    perSecond: (1_000 * times.length) / (times.length < wanted ? withinMs.burst : highest(times)),
    ...latency(Array.from({ length: wanted }, (_, n) => times[n] ?? withinMs.burst)),
    leaderCpuMs: cpuMs / Math.max(1, times.length),
    slowestWriteMs: Math.max(0, ...writes.map(({ asked, acknowledged }) => acknowledged - asked)),
    batchBytes: sizes("AuctionWon"),
    declarationBytes: sizes("WorkloadDeclared").at(-1) ?? null,
    receiptBytes: reported === 0 ? null : sum([...receipts].map(({ bytes }) => bytes)) / reported,
  };
}

const single = async (market: Market): Promise<number> =>
  (await market.place(1, specOf(), 1, withinMs.single))[0] ?? withinMs.single;

export async function oneByOne(market: Market, count: number): Promise<Latency> {
  const times: number[] = [];
  while (times.length < count && sum(times) < withinMs.singles) times.push(await single(market));
  return latency(times);
}

export async function withBidders(market: Market, asked: number, count: number): Promise<BiddersStep> {
  const { fleet, bidders } = market;
  const announcements = (): number => sum(Array.from(bidders.values(), (bidder) => bidder.announcements));
  await fleet.submit(SetPool.of("default", { pool: { ...defaultPool, biddersMax: asked } }));
  // A change of a pool plans every workload again.
  await single(market).then(pause);
  const rounds: BiddersStep["rounds"][number][] = [];
  let leaderCpuMs = 0;
  let agentsCpuMs = 0;
  while (rounds.length < count && sum(rounds.map(({ ms }) => ms)) < withinMs.singles) {
    const { place, applied } = await fleet.leader();
    const before = announcements();
    const agents = await spentOn([process.pid], () => spentOn([fleet.cluster.pids[place]!], () => single(market)));
    const { result: ms, cpuMs } = agents.result;
    // Late answers must not burden the next round.
    await pause(Math.min(ms, 500));
    const events = (await market.loggedAfter(applied)).flatMap((entry) => entry.events);
    const won = events.find((event): event is typeof AuctionWon.Type => event.type === "AuctionWon");
    const unheard = sum(won?.others.map(({ reason, nodes }) => (reason === "late" || reason === "invalid" ? nodes : 0)) ?? []);
    rounds.push({ ms, inTime: won === undefined || announcements() - before > asked ? 0 : won.asked - unheard });
    leaderCpuMs += cpuMs;
    agentsCpuMs += agents.cpuMs;
  }
  return { asked, rounds, leaderCpuMs: leaderCpuMs / rounds.length, agentsCpuMs: agentsCpuMs / rounds.length };
}

/** Twice as many workloads as fit compete for the memory of a few nodes. The losers wait from then on. */
export async function scarcity(market: Market): Promise<AuctionsData["scarcity"]> {
  const few = [...market.bidders].slice(-30);
  const memoryBytes = 7 * GiB;
  const room = (): number => sum(few.map(([, { free }]) => Math.floor(free.memoryBytes / memoryBytes)));
  const fit = room();
  const constraints = { ...specOf().constraints, nodes: few.map(([name]) => name) };
  const spec = specOf({ constraints }, { resources: { cpuMillis: 100, memoryBytes, diskBytes: 0 } });
  await market.place(2 * fit, spec, fit, withinMs.burst);
  await pause(1_500);
  return { nodes: few.length, wanted: 2 * fit, fit, placed: fit - room() };
}

export async function listAll({ fleet }: Market): Promise<AuctionsData["list"]> {
  const { place } = await fleet.leader();
  const began = performance.now();
  const { workloads } = await fleet.read<typeof WorkloadsAnswer.Type>(place, "/v1/workloads");
  return { workloads: workloads.length, ms: performance.now() - began };
}
