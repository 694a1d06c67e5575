/**
 * Version 2 of the formula: a node that is busier than its rivals loses a part of its score (docs/concepts/scheduling.md). Load never bars a
 * node, and equal load changes nothing. The log records all inputs of `scoreWithLoad`, so anyone can compute a bid again.
 */
import type { Load, Offer } from "./protocol.ts";

/** Recorded with an auction in which load has counted. */
export const loadFormula = 2;
/** The highest load that a node reports: ten runnable tasks for each core. */
export const loadPercentMax = 1_000;

/** A node may be this much busier than the least busy one without a loss, so that noise moves nothing. */
const tolerance = 10;

/** How busy the nodes of one auction are, from 0 to 100. */
export interface BusyRange {
  readonly least: number;
  readonly mean: number;
  readonly most: number;
}

/** A bid's score before the load has counted, then in percent: the load, the pressure, and the cores that are promised to new instances. */
export type LoadTerm = readonly [room: number, load: number | null, pressure: number | null, starting: number];

/** 50 for a node whose cores are all in use, 100 if its tasks also wait all the time. Without pressure, the load above 100 % stands for it. */
const busyOf = (load: number, pressure: number | null): number =>
  Math.round((Math.min(100, load) + (pressure ?? Math.min(100, Math.max(0, load - 100)))) / 2);

const pressureOf = ({ pressure }: Load): number | null => (pressure === "unknown" ? null : pressure);

/** Undefined if none of the nodes reports its load. */
export function findBusyRange(bidders: readonly { readonly offer: Offer }[]): BusyRange | undefined {
  let least = 100;
  let most = 0;
  let sum = 0;
  let count = 0;
  for (const { offer } of bidders) {
    if (offer.load === undefined) continue;
    const busy = busyOf(offer.load.percent, pressureOf(offer.load));
    least = Math.min(least, busy);
    most = Math.max(most, busy);
    sum += busy;
    count += 1;
  }
  return count === 0 ? undefined : { least, mean: Math.round(sum / count), most };
}

/** `reservedCpuMillis` is the leader's sum for the node, with the placements of the current batch. */
export function buildLoadTerm(room: number, { load, cpuMillis }: Offer, reservedCpuMillis: number): LoadTerm {
  if (load === undefined || cpuMillis === "unknown") return [room, null, null, 0];
  const startingMillis = Math.max(0, reservedCpuMillis - load.settledCpuMillis);
  return [room, load.percent, pressureOf(load), Math.min(100, Math.round((100 * startingMillis) / cpuMillis.total))];
}

/** 1 to 1000. Each point of excess costs half a percent of the score. */
export function scoreWithLoad([room, load, pressure, starting]: LoadTerm, { least, mean, most }: BusyRange): number {
  // A node that reports no load counts as average, so that it is neither filled nor emptied.
  const measured = load === null ? mean : busyOf(load, pressure);
  // Measurements lag by a minute, in which an idle node would win every auction. So new instances use up its lead, and no more than that.
  const expected = Math.min(most, measured + starting);
  const excess = Math.max(0, expected - least - tolerance);
  return Math.ceil((room * (200 - excess)) / 200);
}
