/**
 * The part `auctions`, step by step, on the cluster of the part `agents`. The nodes bid by the real formula and run nothing. They
 * are all alike, which is the costly case, because most bids tie. A time runs from the submission until the winner has the
 * placement in its view. The nodes check for overbooking themselves, against a capacity that is fixed here.
 */
import { requireOpenFiles, step } from "../agents/meters.ts";
import type { BenchOptions } from "../options.ts";
import type { Stage } from "../stage.ts";
import type { AuctionsData, BiddersStep, Burst, FleetStep } from "./figures.ts";
import { burst, listAll, oneByOne, scarcity, withBidders } from "./loads.ts";
import { Market } from "./market.ts";

/** No further nodes begin to join so long after the start. The tables show the size that it has reached. */
const growthMsMax = 160_000;
const joinsAtOnce = 2_000;
/** A node takes 1,000 instances, and all loads of a step must fit. */
const burstPerNodeMax = 400;

export async function measureAuctions(stage: Stage): Promise<AuctionsData> {
  requireOpenFiles(stage.options.agents);
  const cluster = await stage.aether(undefined, undefined, true);
  // Callers take turns by their identities. With the probe's, the bursts would share its queue.
  const market = new Market(cluster, await cluster.harness.material("operator", "market"));
  const data = await measureOn(market, stage.options).finally(() => market.fleet.stop());
  await stage.end(cluster);
  return data;
}

async function measureOn(market: Market, { agents, quick }: BenchOptions): Promise<AuctionsData> {
  const { fleet } = market;
  const { term } = await fleet.leader();
  const growUntil = performance.now() + growthMsMax;
  const upTo = (sizes: readonly number[], last: number): number[] => [...sizes.filter((size) => size < last), last];
  const steps: FleetStep[] = [];
  for (const size of upTo([3, 100, 1_000], agents)) {
    while (fleet.hosts.length < size && performance.now() < growUntil)
      await step(`joins up to ${size}`, fleet.add(Math.min(joinsAtOnce, size - fleet.hosts.length)));
    if (fleet.hosts.length !== steps.at(-1)?.nodes) steps.push(await fleetStep(market, quick, steps.length === 0));
  }
  const bidders: BiddersStep[] = [];
  for (const asked of upTo([16, 64, 256, 1_024, 2_048], fleet.hosts.length))
    bidders.push(await step(`${asked} bidders`, withBidders(market, asked, quick ? 3 : 7)));
  return {
    steps,
    bidders,
    list: await step("the list of workloads", listAll(market)),
    scarcity: await step("more than fits", scarcity(market)),
    overbooked: [...market.bidders.values()].filter(({ isOverbooked }) => isOverbooked).length,
    placedTwice: market.placedTwice,
    elections: (await fleet.leader()).term - term,
  };
}

async function fleetStep(market: Market, quick: boolean, isFirst: boolean): Promise<FleetStep> {
  const nodes = market.fleet.hosts.length;
  const count = Math.min(quick ? 1_000 : 4_000, burstPerNodeMax * nodes);
  const bursts: Burst[] = [];
  const probe = await market.fleet.cluster.probe(50);
  try {
    if (isFirst) await burst(market, probe, "workloads", burstPerNodeMax);
    else await market.settle();
    for (const what of ["workloads", "replicas"] as const)
      bursts.push(await step(`${count} ${what} on ${nodes} nodes`, burst(market, probe, what, count)));
  } finally {
    await probe.stop();
  }
  return { nodes, bursts, alone: await step("one by one", oneByOne(market, quick ? 20 : 100)) };
}
