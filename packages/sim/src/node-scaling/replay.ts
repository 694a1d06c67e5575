/**
 * Replays a demand on the shipped rules and controllers of auctions, machines and pools, under a manual clock. The log is one world in
 * memory, since a week of Raft's heartbeats would take days. Launches fail, and leaders change, by the seed.
 */
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { mayLive } from "@aether/core/internal/cluster/cloud-instance/transitions";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { addedAgents } from "@aether/core/internal/maintenance/node-scaling/state";
import { isActive, placements } from "@aether/core/internal/workloads/placement/state";
import { mediumRoomGiB, PoolMarket, type Launch } from "@aether/node/internal/maintenance/provisioning/testing/pool-market";
import { memory } from "@aether/node/internal/workloads/scheduler/testing/market";
import { makeStream } from "../world/stream.ts";
import { services, totalGiB, type Replicas } from "./demand.ts";
import { hindsightHours } from "./hindsight.ts";
import { scaleByThresholds } from "./thresholds.ts";

export interface Figures {
  readonly hours: number;
  readonly hindsightHours: number;
  /** The time that instances have waited for a node, divided by how many were asked for. */
  readonly meanWaitS: number;
  /** The longest time for which some instance waited without a break. */
  readonly longestWaitS: number;
  readonly machines: number;
  readonly failedLaunches: number;
  readonly leaderChanges: number;
  /** Drains that were undone, because the work did not fit. */
  readonly failedDrains: number;
  /** Orders that followed the removal of an agent, although no service had grown since its drain began. */
  readonly oscillations: number;
  /** Machines without a row at any minute; and the machines, agents and rows that are left when the demand has ended. */
  readonly orphans: number;
}

const minuteMs = 60_000;
const members = 3;
const bootMinutes = 2;
/** Of each hundred launches. */
const failures: readonly Launch[] = [...Array.from({ length: 10 }, () => "Capacity" as const), "Quota", "Quota", "dud"];

export async function replay(demand: readonly Replicas[], seed: number, policy: "rule" | "thresholds"): Promise<Figures> {
  const market = new PoolMarket(policy === "rule" ? '[[pools]]\nname = "default"\nmax = 40\n' : "", members);
  const meter = new Meter(market);
  const launches = makeStream(seed, "launches");
  const elections = makeStream(seed, "elections");
  const byThresholds = scaleByThresholds(market, members);
  market.bootMs = bootMinutes * minuteMs;
  market.launch = () => {
    const launch = failures[launches.below(100)] ?? "boots";
    meter.failedLaunches += Number(launch !== "boots");
    return launch;
  };

  async function live(replicas: Replicas): Promise<void> {
    meter.want(replicas);
    if (policy === "thresholds") byThresholds(totalGiB(replicas));
    const electionAt = elections.below(180 * minuteMs);
    if (electionAt < minuteMs) market.clock.after(electionAt, () => meter.changeLeader());
    await market.clock.advance(minuteMs);
    if (market.logged.length > 0) throw new Error(market.logged.join("\n"));
    meter.endMinute();
  }
  for (const replicas of demand) await live(replicas);
  const figures = { ...meter.figures(), hindsightHours: hindsightHours(demand, mediumRoomGiB, members, bootMinutes) };

  const atRest = Object.fromEntries(Object.keys(services).map((name) => [name, 1]));
  for (let minute = 0; minute < 90; minute++) await live(atRest);
  return {
    ...figures,
    orphans: meter.strays.size + market.billed.length + market.agents.length + market.world.count(addedAgents),
  };
}

class Meter {
  failedLaunches = 0;
  readonly strays = new Set<string>();
  readonly #market: PoolMarket;
  readonly #counts = { leaderChanges: 0, failedDrains: 0, oscillations: 0 };
  #wanted: Replicas = {};
  #asked = 0;
  readonly #drainedSinceGrowth = new Set<string>();
  readonly #waits = { count: 0, countedAt: 0, since: 0, sumMs: 0, longestMs: 0 };

  constructor(market: PoolMarket) {
    this.#market = market;
    market.onEntry = () => this.#note(market.entries.at(-1) ?? []);
  }

  want(replicas: Replicas): void {
    const before = this.#wanted;
    this.#wanted = replicas;
    for (const [name, count] of Object.entries(replicas)) {
      const growth = count - (before[name] ?? 0);
      if (growth > 0) this.#drainedSinceGrowth.clear();
      this.#asked += Math.max(0, growth);
      if (growth !== 0) this.#market.declare(name, { replicas: count }, memory(services[name] ?? 0));
    }
  }

  changeLeader(): void {
    this.#counts.leaderChanges += 1;
    this.#market.changeLeader();
  }

  endMinute(): void {
    const { billed, world, entries, questions } = this.#market;
    for (const { node, attempt } of billed) {
      const row = world.get(cloudInstances, node)?.row;
      if (row?.attempt !== attempt || !mayLive(row.state)) this.strays.add(`${node}-${attempt}`);
    }
    this.#countWaiting();
    entries.length = 0;
    questions.length = 0;
  }

  figures(): Omit<Figures, "orphans" | "hindsightHours"> {
    const now = this.#market.clock.now();
    const machines = [...this.#market.machines.values()].filter(({ node }) => node.startsWith("a"));
    return {
      ...this.#counts,
      hours: machines.reduce((sum, { madeAt, deletedAt = now }) => sum + deletedAt - madeAt, 0) / (60 * minuteMs),
      meanWaitS: this.#waits.sumMs / this.#asked / 1_000,
      longestWaitS: this.#waits.longestMs / 1_000,
      machines: machines.length,
      failedLaunches: this.failedLaunches,
    };
  }

  #note(events: readonly DomainEvent[]): void {
    const has = (type: string): boolean => events.some((event) => event.type === type);
    for (const { type, id } of events) {
      if (type === "AgentDrainStarted") this.#drainedSinceGrowth.add(id);
      if (type === "AgentDrainCancelled") this.#drainedSinceGrowth.delete(id);
    }
    if (has("AgentExpected") && this.#drainedSinceGrowth.size > 0) this.#counts.oscillations += 1;
    if (events.some((event) => "hasFailed" in event && event.hasFailed === true)) this.#counts.failedDrains += 1;
    if (has("PlacementMade") || has("AuctionFailed") || has("AuctionClosed")) this.#countWaiting();
  }

  #countWaiting(): void {
    const { world, clock } = this.#market;
    const waits = this.#waits;
    const now = clock.now();
    waits.sumMs += waits.count * (now - waits.countedAt);
    waits.countedAt = now;
    if (waits.count > 0) waits.longestMs = Math.max(waits.longestMs, now - waits.since);
    else waits.since = now;
    waits.count = 0;
    for (const [name, count] of Object.entries(this.#wanted)) {
      const slots = new Set(world.by(placements, "workload", name).flatMap(({ row }) => (isActive(row) ? row.slot : [])));
      waits.count += Math.max(0, count - slots.size);
    }
  }
}
