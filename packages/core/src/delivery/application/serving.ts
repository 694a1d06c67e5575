/**
 * Decides whether applications serve. Every command that changes what runs ends by this, and so does the dashboard. In this order:
 *
 * 1. The rows must show no outage: instances are ready, and the entrances lead to them (outage.ts).
 * 2. The requests that the entrances count meanwhile must succeed, because a health check often does not touch the database.
 * 3. If nobody has come, or only one request that has failed, the front page of each route must answer in time, and without a server's error.
 *    It does not make up for visitors who have failed since the last change (`keepFailedVisitors`).
 *
 * Requests fail no command while the operator has put a service into maintenance, or has taken something that it needs.
 */
import type { Identity } from "../../kernel/event.ts";
import { mayReadValues } from "../../kernel/private-fields.ts";
import type { World } from "../../kernel/world.ts";
import { listNeeded } from "../../scheduling/workload/trace.ts";
import { scopeOfVolume } from "../../storage/backup/sets/scope.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { workloadsOfVolume } from "../../workloads/placement/volume-users.ts";
import { serviceIdOf, wantsInstances, workloads } from "../../workloads/workload/state.ts";
import { mayHideVisitors } from "../ingress/balancer.ts";
import { withoutEachClient } from "../routing/clients.ts";
import { frontPageMs, isFailing, pageText, type FrontPage } from "../routing/front-page.ts";
import { routings } from "../routing/state.ts";
import type { Traffic } from "../routing/traffic-shape.ts";
import { findOutage, toOutage, type Outage } from "./outage.ts";
import { endsUpStopped, services } from "./state.ts";

/** Each part widens to whole applications. Without any, it is all of the cluster. */
export interface ServingScope {
  readonly application?: string | undefined;
  readonly volumes?: readonly string[] | undefined;
  /** Ids of workloads or services. */
  readonly workloads?: readonly string[] | undefined;
}

/** What the entrances have seen of a service in the last moments. */
export interface Visit {
  readonly visitors: Traffic;
  /** Empty if the visitors' requests are conclusive. */
  readonly frontPages: readonly FrontPage[];
  /** The visitors have come before the watch, so the cause of their errors may be repaired. */
  readonly isRemembered?: true;
}

/** `paused`: nothing is wrong, but a part is stopped or in maintenance, or there is nothing to serve. */
export const servingStates = ["serves", "paused", "starting", "down"] as const;

export interface Serving {
  readonly state: (typeof servingStates)[number];
  readonly outages: readonly Outage[];
  /** Of the services that nobody has visited. Absent if there are none. */
  readonly askedPages?: readonly (FrontPage & { readonly service: string })[];
  /** For each of these services, a path that has failed, if no request has succeeded since. Absent if there are none. */
  readonly untriedPaths?: readonly { readonly name: string; readonly path: string }[];
}

/** A database that refuses may fail only the writes, which are the smaller part of most sites' requests. */
const failingShare = 0.25;
/** One error may be a scanner's doing, and on a quiet site it is a large share. */
const errorsMin = 2;

/** `ids` are those of services and workloads, and `visits` has those of them that {@link listToVisit} names. */
export function decideServing(
  world: World,
  ids: readonly string[],
  visits: ReadonlyMap<string, Visit | undefined>,
  now: number,
): Serving {
  const outages = ids.flatMap((id) => {
    const outage = findOutage(world, id, now);
    if (outage === undefined) return findFailingRequests(world, id, visits.get(id)) ?? [];
    return outage.outlook === "blocked" ? outage : (findStoppedNeed(world, id) ?? outage);
  });
  const askedPages = ids.flatMap((service) => (visits.get(service)?.frontPages ?? []).map((page) => ({ ...page, service })));
  const untriedPaths = ids.flatMap((id) => findUntriedPath(world, id, visits.get(id)) ?? []);
  const evidence = { outages, ...(askedPages.length > 0 && { askedPages }), ...(untriedPaths.length > 0 && { untriedPaths }) };
  if (outages.some(({ outlook }) => outlook !== "starting")) return { state: "down", ...evidence };
  if (outages.length > 0) return { state: "starting", ...evidence };
  const isPaused = ids.length === 0 || ids.some((id) => isHeldBack(world, id));
  return { state: isPaused ? "paused" : "serves", ...evidence };
}

/** The path that a visitor has asked for may hold a token, as that of a link to reset a password does. */
export const visitFor = (reader: Pick<Identity, "role">, visit: Visit): Visit =>
  mayReadValues(reader) ? visit : { ...visit, visitors: { ...visit.visitors, failedPaths: [] } };

export function listInScope(world: World, scope: ServingScope): readonly string[] {
  const { application, volumes = [], workloads: named = [] } = scope;
  if ((application ?? scope.volumes ?? scope.workloads) === undefined) {
    const standalone = [...world.all(workloads)].filter(({ row }) => row.spec.service === undefined);
    return [...world.all(services), ...standalone].map(({ id }) => id);
  }
  const users = [...named, ...volumes.flatMap((volume) => workloadsOfVolume(world, volume))].map((id) => serviceIdOf(world, id));
  const applications = new Set([
    application,
    ...volumes.map((volume) => scopeOfVolume(world, volume)?.application),
    ...users.map((id) => world.get(services, id)?.row.application),
  ]);
  const parts = [...applications].flatMap((name) => (name === undefined ? [] : world.by(services, "application", name)));
  const existing = users.filter((id) => world.get(workloads, id) !== undefined);
  return [...new Set([...parts.map(({ id }) => id), ...existing])];
}

/** The services whose requests decide. Those of a service fail as a matter of course while something that it needs is down. */
export function listToVisit(world: World, ids: readonly string[], now: number): readonly string[] {
  const hasRoutes = (id: string): boolean => (world.get(routings, id)?.row.routing.routes.length ?? 0) > 0;
  const isUp = (id: string): boolean => !isStopped(world, id) && findOutage(world, id, now) === undefined;
  return ids.filter((id) => hasRoutes(id) && !isHeldBack(world, id) && listCompanions(world, id).every(isUp));
}

/** The services of a Compose project reach each other without declaring it, so each may need all of its application. */
export function listCompanions(world: World, id: string): readonly string[] {
  return [...new Set([...listInScope(world, { workloads: [id] }), ...listNeeded(world, id)])];
}

export function isStopped(world: World, id: string): boolean {
  const service = world.get(services, id)?.row;
  if (service !== undefined) return endsUpStopped(service) || service.total === 0;
  const workload = world.get(workloads, id)?.row;
  return workload !== undefined && workload.spec.type !== "job" && !wantsInstances(workload);
}

export const isHeldBack = (world: World, id: string): boolean =>
  isStopped(world, id) || world.get(routings, id)?.row.maintenance !== undefined;

/** A service may not start before what it uses. So nobody waits for it while the operator keeps that stopped. */
function findStoppedNeed(world: World, id: string): Outage | undefined {
  const stopped = [...listNeeded(world, id)].find((needed) => needed !== id && isStopped(world, needed));
  if (stopped === undefined) return undefined;
  const name = fullNameOf(world, stopped);
  return toOutage(world, id, {
    why: `it uses ${name}, which is stopped`,
    outlook: "lasting",
    command: `aether app start ${name}`,
  });
}

function findFailingRequests(world: World, id: string, visit: Visit | undefined): Outage | undefined {
  const why = visit && (describeVisitors(world, visit) ?? describeFrontPages(visit.frontPages));
  return why === undefined ? undefined : toOutage(world, id, { rule: "route-failing", why, outlook: "failing" });
}

export const hasFailingShare = ({ requests, errors }: Pick<Traffic, "requests" | "errors">): boolean =>
  errors > 0 && errors >= failingShare * requests;

/**
 * The one rule for failed requests, by which `aether health` and `aether why` go too. At least two have failed, and they are
 * a quarter of all. What one client provokes does not count while others are served.
 */
export function failsVisitors(world: World, visitors: Traffic): boolean {
  if (visitors.errors < errorsMin) return false;
  const remainders = mayHideVisitors(world) ? [] : withoutEachClient(visitors);
  return [visitors, ...remainders].every(hasFailingShare);
}

/** Whether these requests show how a service does. A single one that has failed shows no more than none. */
export const isConclusive = ({ requests, errors }: Traffic): boolean => requests > errors || errors >= errorsMin;

function describeVisitors(world: World, { visitors, isRemembered }: Visit): string | undefined {
  if (!failsVisitors(world, visitors)) return undefined;
  const [path] = visitors.failedPaths ?? [];
  const errors = `its last visitors got errors${path === undefined ? "" : `, as at ${path}`}`;
  return isRemembered ? `${errors}; if that is repaired, repeat such a request: one that succeeds settles it` : errors;
}

/**
 * Aether does not ask for such a path itself. Even a GET may have an effect, such as that of /cron or /install, which would now meet the
 * repaired or restored data. And without the visitor's cookies it may get a login page, which proves nothing.
 */
function findUntriedPath(world: World, id: string, visit: Visit | undefined) {
  if (visit === undefined || visit.frontPages.length === 0) return undefined;
  const path = visit.visitors.failedPaths?.find((failed) => visit.frontPages.every((page) => page.path !== failed));
  return path === undefined ? undefined : { name: fullNameOf(world, id), path };
}

function describeFrontPages(pages: readonly FrontPage[]): string | undefined {
  const failed = pages.find(isFailing);
  if (failed?.status === null) return `${pageText(failed)} does not answer within ${frontPageMs / 1_000} s`;
  return failed && `${pageText(failed)} answers with the status ${failed.status}`;
}
