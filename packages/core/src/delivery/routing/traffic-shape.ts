/** The counters that a proxy keeps for one side of a routing. */
import * as Schema from "effect/Schema";
import { Index, listOf, text } from "../../kernel/fields.ts";
import { clientGroups, countedRoutesMax, failedPathCharsMax, failedPathsMax } from "./bounds.ts";
import { latencyBoundsMs } from "./latency.ts";

/** What one group of clients has got. A request that no instance took is no client's error. */
export const ClientTraffic = Schema.Struct({
  requests: Index,
  errors: Index,
  latency: listOf(Index, latencyBoundsMs.length + 1),
  /** Its part of `unanswered` and `waiting`. */
  hung: Index,
});
export type ClientTraffic = typeof ClientTraffic.Type;

/** One route's part of a side's requests. */
export const RouteTraffic = Schema.Struct({
  /** Its `routeText`. */
  route: text(2_000),
  requests: Index,
  errors: Index,
  requestsByClient: listOf(Index, clientGroups),
  errorsByClient: listOf(Index, clientGroups),
});
export type RouteTraffic = typeof RouteTraffic.Type;

export const Traffic = Schema.Struct({
  /** Requests that were answered, by the instance or with an error of the proxy; and TCP connections. */
  requests: Index,
  /** Those of them with a status from 500 on, or that no instance took. Not 4xx, and not clients that gave up. */
  errors: Index,
  latency: listOf(Index, latencyBoundsMs.length + 1),
  /** At this moment. Websockets and TCP connections are in flight while they are open. */
  inFlight: Index,
  queued: Index,
  /** Requests that ended without an instance's answer: the client gave up, or the proxy answered. */
  unanswered: Schema.optionalKey(Index),
  /** At this moment: requests whose answer has not begun. */
  waiting: Schema.optionalKey(Index),
  /** HTTP requests by the group of the visitor's address. */
  clients: Schema.optionalKey(listOf(ClientTraffic, clientGroups)),
  /** Answers with a status from 400 to 499. */
  clientErrors: Schema.optionalKey(Index),
  /** Of a candidate: the errors of requests that the stable release fails too. It can fall. */
  sharedErrors: Schema.optionalKey(Index),
  /** Some paths that instances have failed in the last minute. They are visitors' text, and never go into the log. */
  failedPaths: Schema.optionalKey(listOf(text(failedPathCharsMax), failedPathsMax)),
  /** Of a service with several routes: those that the entrance counts apart. They never go into the log. */
  routes: Schema.optionalKey(listOf(RouteTraffic, countedRoutesMax)),
});
export type Traffic = typeof Traffic.Type;
