/** The counters that a proxy keeps for one side of a routing. */
import * as Schema from "effect/Schema";
import { Index, listOf } from "../../kernel/fields.ts";
import { latencyBoundsMs } from "./latency.ts";

export const Traffic = Schema.Struct({
  /** Requests that were answered, by the instance or with an error of the proxy; and TCP connections. */
  requests: Index,
  /** Those of them with a status from 500 on, or that no instance took. Not 4xx, and not clients that gave up. */
  errors: Index,
  latency: listOf(Index, latencyBoundsMs.length + 1),
  /** At this moment. Websockets and TCP connections are in flight while they are open. */
  inFlight: Index,
  queued: Index,
  /** Requests that ended without an instance's answer: the client gave up, or the proxy answered. Feature level 6. */
  unanswered: Schema.optionalKey(Index),
  /** At this moment: requests whose answer has not begun. Feature level 6. */
  waiting: Schema.optionalKey(Index),
});
export type Traffic = typeof Traffic.Type;
