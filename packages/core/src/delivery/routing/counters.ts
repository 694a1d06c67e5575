/** The arithmetic of counters. It loads no Schema, so agents and proxies stay small. */
import { countedRoutesMax, failedPathsMax } from "./bounds.ts";
import type { ClientTraffic, RouteTraffic, Traffic } from "./traffic-shape.ts";
import { latencyBoundsMs } from "./latency.ts";

export const trafficTopic = "traffic";
/** Among the routings of a question, it asks for the counts by client and by route too. */
export const byClientMark = "+clients";

export const noTraffic: Traffic = {
  requests: 0,
  errors: 0,
  latency: [...latencyBoundsMs, 0].map(() => 0),
  inFlight: 0,
  queued: 0,
};

/** `a` plus `times` × `b`. */
export const addTraffic = (a: Traffic, b: Traffic, times = 1): Traffic => ({
  requests: a.requests + times * b.requests,
  errors: a.errors + times * b.errors,
  latency: a.latency.map((count, at) => count + times * (b.latency[at] ?? 0)),
  inFlight: a.inFlight + times * b.inFlight,
  queued: a.queued + times * b.queued,
  ...((a.unanswered ?? b.unanswered) !== undefined && { unanswered: (a.unanswered ?? 0) + times * (b.unanswered ?? 0) }),
  ...((a.waiting ?? b.waiting) !== undefined && { waiting: (a.waiting ?? 0) + times * (b.waiting ?? 0) }),
  ...((a.clients ?? b.clients) !== undefined && { clients: addClients(a.clients ?? [], b.clients ?? [], times) }),
  ...((a.clientErrors ?? b.clientErrors) !== undefined && {
    clientErrors: (a.clientErrors ?? 0) + times * (b.clientErrors ?? 0),
  }),
  ...((a.sharedErrors ?? b.sharedErrors) !== undefined && {
    sharedErrors: (a.sharedErrors ?? 0) + times * (b.sharedErrors ?? 0),
  }),
  ...((a.failedPaths ?? b.failedPaths) !== undefined && {
    failedPaths: joinPaths(a.failedPaths, times > 0 ? b.failedPaths : []),
  }),
  ...((a.routes ?? b.routes) !== undefined && { routes: addRoutes(a.routes ?? [], b.routes ?? [], times) }),
});

function addRoutes(a: readonly RouteTraffic[], b: readonly RouteTraffic[], times: number): readonly RouteTraffic[] {
  const sums = new Map(a.map((counts) => [counts.route, counts]));
  const add = (own: number | undefined, added: number): number => (own ?? 0) + times * added;
  for (const added of b) {
    const own = sums.get(added.route);
    sums.set(added.route, {
      route: added.route,
      requests: add(own?.requests, added.requests),
      errors: add(own?.errors, added.errors),
      requestsByClient: added.requestsByClient.map((count, group) => add(own?.requestsByClient[group], count)),
      errorsByClient: added.errorsByClient.map((count, group) => add(own?.errorsByClient[group], count)),
    });
  }
  return [...sums.values()].slice(0, countedRoutesMax);
}

/** One route's requests and errors, without latencies. */
export function trafficOfRoute({ routes = [], failedPaths = [] }: Traffic, route: string): Traffic {
  const own = routes.find((each) => each.route === route);
  if (own === undefined || own.requests <= 0) return noTraffic;
  const clients = own.requestsByClient.map((requests, group) => ({
    ...noClient,
    requests,
    errors: own.errorsByClient[group] ?? 0,
  }));
  return { ...noTraffic, requests: own.requests, errors: own.errors, clients, failedPaths };
}

export const joinPaths = (a: readonly string[] = [], b: readonly string[] = []): readonly string[] =>
  [...new Set([...a, ...b])].slice(0, failedPathsMax);

const noClient: ClientTraffic = { requests: 0, errors: 0, latency: noTraffic.latency, hung: 0 };

const addClients = (a: readonly ClientTraffic[], b: readonly ClientTraffic[], times: number): readonly ClientTraffic[] =>
  Array.from({ length: Math.max(a.length, b.length) }, (_, group) => {
    const own = a[group] ?? noClient;
    const added = b[group] ?? noClient;
    if (added.requests === 0 && added.errors === 0 && added.hung === 0) return own;
    return {
      requests: own.requests + times * added.requests,
      errors: own.errors + times * added.errors,
      latency: own.latency.map((count, at) => count + times * (added.latency[at] ?? 0)),
      hung: own.hung + times * added.hung,
    };
  });

/** A difference of two readings can be negative in the counts by client and of shared errors, as when a request that hung is answered. */
export const withoutNegatives = ({ clients, sharedErrors, ...traffic }: Traffic): Traffic => ({
  ...traffic,
  ...(sharedErrors !== undefined && { sharedErrors: Math.max(0, sharedErrors) }),
  ...(clients !== undefined && {
    clients: clients.map(({ requests, errors, latency, hung }) => ({
      requests: Math.max(0, requests),
      errors: Math.max(0, errors),
      latency: latency.map((count) => Math.max(0, count)),
      hung: Math.max(0, hung),
    })),
  }),
});
