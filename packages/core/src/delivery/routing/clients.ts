/**
 * Tells what visitors at large get from what a single client provokes. The entrances sort clients into groups by their address. A fault
 * counts only if it remains whichever group is left out. Clients of one group count as one.
 */
import { addTraffic, noTraffic } from "./counters.ts";
import type { ClientTraffic, Traffic } from "./traffic-shape.ts";

/** With fewer requests of other clients, the one client's requests are all that is known of the service. */
const otherRequestsMin = 5;
/** More than half, because a burst of failing requests easily outnumbers the visitors of a quiet service. */
const mainShare = 0.75;
/** Of the eight groups. A balancer's own checks and a few monitors fill fewer. */
const crowdGroupsMin = 6;

/**
 * The group that has got most of the good answers, or has sent nearly all requests. It may be a balancer that nobody has declared, or
 * somebody who floods the service.
 */
export function findMainClient({ clients = [] }: Traffic): number | undefined {
  const served = clients.map(({ requests, errors }) => requests - errors);
  // A request whose connection the instance drops is in both counts, so their sum would count it twice.
  const sent = clients.map(({ requests, hung }) => Math.max(requests, hung));
  return findAboveShare(sent, mainShare) ?? findAboveShare(served, 0.5);
}

function findAboveShare(counts: readonly number[], share: number): number | undefined {
  const total = counts.reduce((sum, count) => sum + count, 0);
  const group = counts.findIndex((count) => count > share * total);
  return group < 0 ? undefined : group;
}

/**
 * The traffic without one group of clients, for each group that can be left out. It is empty if the entrances do not tell clients apart.
 * `beside` is more traffic of the same service, in which the other clients may be.
 */
export function withoutEachClient(
  traffic: Traffic,
  beside: Traffic = noTraffic,
): readonly (Traffic & { readonly leftOut: number })[] {
  const all = addTraffic(traffic, beside).clients ?? [];
  const allRequests = all.reduce((sum, { requests }) => sum + requests, 0);
  return (traffic.clients ?? []).flatMap((client, group) => {
    const otherRequests = allRequests - (all[group]?.requests ?? 0);
    if (client.requests + client.hung <= 0 || otherRequests < otherRequestsMin) return [];
    return { ...withoutClient(traffic, client), leftOut: group };
  });
}

/** Whether so many clients reach the entrances directly that the visitors are not all behind one of them. */
export const hasCrowd = ({ clients = [] }: Traffic): boolean =>
  clients.filter(({ requests }) => requests > 0).length >= crowdGroupsMin;

/** Whether one client has sent all but a few of the requests. */
export function hasOnlyOneClient({ clients = [] }: Traffic): boolean {
  const allRequests = clients.reduce((sum, { requests }) => sum + requests, 0);
  return clients.some(({ requests, hung }) => requests + hung > 0 && allRequests - requests < otherRequestsMin);
}

/** What is no client's: requests that no instance took, TCP connections, and the counts of entrances that tell no clients apart. */
export const withoutAllClients = (traffic: Traffic): Traffic => (traffic.clients ?? []).reduce(withoutClient, traffic);

const withoutClient = (traffic: Traffic, client: ClientTraffic): Traffic => ({
  ...noTraffic,
  requests: Math.max(0, traffic.requests - client.requests),
  errors: Math.max(0, traffic.errors - client.errors),
  latency: traffic.latency.map((count, bucket) => Math.max(0, count - (client.latency[bucket] ?? 0))),
  unanswered: Math.max(0, (traffic.unanswered ?? 0) + (traffic.waiting ?? 0) - client.hung),
});

/**
 * Whether at least this share (0 to 1) of the requests fail for visitors at large. `traffic` holds counts, not rates. In this order:
 *
 * 1. One client who repeats one path below a route never counts.
 * 2. Behind a balancer that hides addresses, every other error counts.
 * 3. So does a failure of most requests, at the front page and elsewhere: that client may be a balancer that nobody has declared.
 * 4. Otherwise the share must be reached without any one client.
 */
export function failsForVisitors(
  traffic: Traffic,
  share: number,
  routePaths: readonly string[],
  areVisitorsHidden = false,
): boolean {
  const fails = ({ requests, errors }: Traffic): boolean => errors > 0 && errors >= share * requests;
  if (!fails(traffic)) return false;
  const { failedPaths = [] } = traffic;
  const failsAtFrontPage = failedPaths.some((path) => path === "/" || routePaths.includes(path.replace(/\/$/, "")));
  if (failsForOneClient(traffic) && failedPaths.length === 1 && !failsAtFrontPage) return false;
  const failsEverywhere = failsAtFrontPage && failedPaths.length > 1 && traffic.errors > traffic.requests / 2;
  return areVisitorsHidden || failsEverywhere || withoutEachClient(traffic).every(fails);
}

export const failsForOneClient = ({ clients = [], errors }: Traffic): boolean =>
  clients.some((client) => client.errors >= errors);
