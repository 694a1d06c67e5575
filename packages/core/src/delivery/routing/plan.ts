/** What a routing means for one request. Every proxy follows it. It loads no Schema, so agents and proxies stay small. */
import type { HttpRoute, Route, Routing, Rule } from "./spec.ts";
import { wholeWeight } from "./bounds.ts";

export const anyHost = "*";
export const visitorCookie = "aether_id";
/** With the value `stable` or `candidate` it chooses a request's side. */
export const sideHeader = "x-aether-side";
export const defaultDrain: Routing["drain"] = { requestsMs: 30_000, connectionsMs: 300_000 };

export const isHttp = (route: Route): route is HttpRoute => "host" in route;

/** It also tells one route from another. */
export const routeText = (route: Route): string => (isHttp(route) ? `${route.host}${route.path}` : `TCP port ${route.port}`);

/** "*.example.com" takes the names that have one label in place of the star, as in a certificate (RFC 9525, 6.3). */
export const isWildcard = (host: string): boolean => host.startsWith("*.");
/** The wildcard host that covers this name. */
export const wildcardOver = (name: string): string => name.replace(/^[^.]+\./, "*.");

export interface Plan {
  /**
   * Each request has a bucket, a number below {@link wholeWeight}, and goes to the first side whose `below` is higher. The last `below` is
   * {@link wholeWeight}. Empty: nothing serves.
   */
  readonly shares: readonly { readonly side: string; readonly below: number }[];
  readonly rules: readonly Rule[];
}

/** A side without instances gives its buckets to the others, which keep their proportions. */
export function planTrafficSplit({ sides, rules }: Pick<Routing, "sides" | "rules">): Plan {
  const running = sides.filter(({ instances }) => instances.length > 0);
  const weighted = running.filter(({ weight }) => weight > 0);
  const total = weighted.reduce((sum, { weight }) => sum + weight, 0);
  let sum = 0;
  return {
    shares: weighted.map(({ name, weight }) => ({ side: name, below: Math.round(((sum += weight) * wholeWeight) / total) })),
    rules: rules.filter(({ side }) => running.some(({ name }) => name === side)),
  };
}

/** Whether requests wait for an instance that is about to come. */
export const isHeld = (routing: Routing): boolean =>
  routing.heldSince !== undefined && planTrafficSplit(routing).shares.length === 0;

/**
 * The sides that take over a request when no instance of this side accepts a connection. A side without a share has no fallback, and is
 * none.
 */
export function fallbacksOf({ shares }: Plan, side: string): readonly string[] {
  const others = shares.flatMap((share) => (share.side === side ? [] : [share.side]));
  return others.length < shares.length ? others : [];
}

export const sideOfBucket = ({ shares }: Plan, bucket: number): string | undefined =>
  shares.find(({ below }) => bucket < below)?.side;
