/** Picks the counted requests that speak for a service now, and has `failsVisitors` judge them. It costs the service no request. */
import {
  isConclusive,
  failsVisitors,
  listCompanions,
  listToVisit,
  visitFor,
  type Visit,
} from "../../delivery/application/serving.ts";
import { endsUpStopped, services } from "../../delivery/application/state.ts";
import { addTraffic, joinPaths, noTraffic } from "../../delivery/routing/counters.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { Traffic } from "../../delivery/routing/traffic-shape.ts";
import type { Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { listActive } from "../../scheduling/workload/instance-faults.ts";
import { listNeeded } from "../../scheduling/workload/trace.ts";
import { passwordChanges } from "../../storage/password-change/state.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { roundMs } from "../telemetry/measures.ts";

/** What the entrances have counted of a service from `since` until they were next read. */
export interface CountedRequests {
  readonly since: number;
  readonly traffic: Traffic;
}

/** What this member has counted at the entrances, which is in no row. */
export interface RecentCounts {
  readonly now: number;
  /** The newest first. None once a service has had only successes for some seconds. */
  readonly countsOf?: ((service: string) => readonly CountedRequests[]) | undefined;
}

/** Without a later visitor, failed requests count for so long, as they do for the alert. */
export const rememberedMs = 300_000;
/** The entrances and a service's clients need a moment to follow a change. */
export const settleMs = 5_000;

export function listRecent(id: string, { now, countsOf }: RecentCounts): readonly CountedRequests[] {
  const counts = countsOf?.(id) ?? [];
  const recent = counts.filter(({ since }) => now - since <= rememberedMs);
  // A lone error counts with the requests before it, however old. Otherwise a site with rare visitors could fail them all unnoticed.
  return recent.length === 1 && !isConclusive(sumCounts(recent)) ? counts.slice(0, 2) : recent;
}

export const sumCounts = (counts: readonly CountedRequests[]): Traffic =>
  counts.reduce((sum, { traffic }) => addTraffic(sum, traffic), noTraffic);

export const countLastRequests = ({ errors, requests }: Pick<Traffic, "errors" | "requests">): string =>
  `${errors} of its last ${requests} requests`;

/** The requests that show a service to fail its visitors. `counts` are those of {@link listRecent}. */
export function findFailures(world: World, id: string, counts: readonly CountedRequests[]): Traffic | undefined {
  if (counts.length === 0) return undefined;
  return findFailuresSinceStop(world, id, counts) ?? findFailuresSinceChange(world, id, counts);
}

/** Stands in for a visit, in `decideServing`. */
export function recallVisit(world: World, id: string, recent: RecentCounts, reader: Identity): Visit | undefined {
  const visitors = findFailures(world, id, listRecent(id, recent));
  if (visitors === undefined || listToVisit(world, [id], recent.now).length === 0) return undefined;
  return visitFor(reader, { visitors, frontPages: [] });
}

/**
 * A watch is short, visitors who give up are no sign of a recovery, and a front page may be static. So the errors that the member remembers
 * stand in for a visit that has met nobody. They end when a visitor is served, or when the service or one that it may need changes.
 * After such a change only their paths remain, for a person to try.
 */
export function keepFailedVisitors(world: World, id: string, visit: Visit, recent: RecentCounts): Visit {
  if (isConclusive(visit.visitors)) return visit;
  const counts = listRecent(id, recent);
  const unserved = listNewerThan(counts, ({ errors }) => errors === 0);
  const visitors = findFailures(world, id, unserved);
  if (visitors !== undefined) return { visitors, frontPages: [], isRemembered: true };
  // A count does not tell which of its requests came last. So any success in it may be the repetition of one that had failed.
  const withoutSuccess = listNewerThan(counts, ({ requests, errors }) => requests > errors);
  const failedPaths = joinPaths(visit.visitors.failedPaths, sumCounts(withoutSuccess).failedPaths);
  return { ...visit, visitors: { ...visit.visitors, failedPaths } };
}

/** The counts after the newest one that matches, or all. */
function listNewerThan(counts: readonly CountedRequests[], matches: (traffic: Traffic) => boolean): readonly CountedRequests[] {
  const at = counts.findIndex(({ traffic }) => matches(traffic));
  return at < 0 ? counts : counts.slice(0, at);
}

/** Since a service has lacked another. The count with the first errors may have begun a round earlier, so its successes prove nothing. */
export function findFailuresSince(world: World, counts: readonly CountedRequests[], lackedAt: number): Traffic | undefined {
  const relevant = counts.filter(({ since }) => since >= lackedAt - roundMs);
  const total = sumCounts(relevant);
  const early = sumCounts(relevant.filter(({ since }) => since < lackedAt));
  const earlySuccesses = early.requests - early.errors;
  return failsVisitors(world, { ...total, requests: total.requests - earlySuccesses }) ? total : undefined;
}

/** While a service that it needs is stopped, the errors are not those of an outage that has ended, so no change excuses them. */
function findFailuresSinceStop(world: World, id: string, counts: readonly CountedRequests[]): Traffic | undefined {
  const needs = [...listNeeded(world, id)].flatMap((needed) => world.get(services, needed) ?? []);
  const stopTimes = needs.filter(({ row }) => endsUpStopped(row)).map(({ at }) => at);
  return stopTimes.length === 0 ? undefined : findFailuresSince(world, counts, Math.min(...stopTimes));
}

function findFailuresSinceChange(world: World, id: string, counts: readonly CountedRequests[]): Traffic | undefined {
  const changedAt = findLastChange(world, id);
  const sinceChange = counts.filter(({ since }) => since >= changedAt);
  const settled = sinceChange.filter(({ since }) => since >= changedAt + settleMs);
  // The first errors after a change are excused only by a request that has succeeded with them or after them.
  const lastSuccess = sinceChange.findIndex(({ traffic }) => traffic.errors < traffic.requests);
  const unexcused = lastSuccess < 0 ? sinceChange : sinceChange.slice(0, lastSuccess);
  const total = sumCounts(unexcused.length > settled.length ? unexcused : settled);
  return failsVisitors(world, total) ? total : undefined;
}

/** Errors from before a change of the routes, or of an instance that the service may need, are those of an outage that has ended. */
function findLastChange(world: World, id: string): number {
  const instances = listCompanions(world, id).flatMap((each) => listActive(world, each));
  const times = instances.filter((instance) => isReady(world, instance)).map(({ at }) => at);
  return Math.max(world.get(routings, id)?.at ?? 0, findLastRepair(world, id), ...times);
}

/** When a database that the service may need has last got its password, or 0. That may restart nothing, so no instance shows it. */
export function findLastRepair(world: World, id: string): number {
  if (world.count(passwordChanges) === 0) return 0;
  const ends = listCompanions(world, id).flatMap((each) => world.get(passwordChanges, each)?.row.end ?? []);
  return Math.max(0, ...ends.filter(({ fault }) => fault === null).map(({ at }) => at));
}
