/** The events of a rolling reboot, and of each node's part in it. */

import * as Schema from "effect/Schema";
import { Reason } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, diagnostic, hex, Index, listOf, text, Timestamp } from "../../kernel/fields.ts";

const dayMs = 86_400_000;

export const RebootId = hex(8, 8);
export const Why = diagnostic(500);

export const rebootOptions = {
  atOnce: between(1, 1_000),
  /** How long a node may take to drain, and from the order until it is healthy. */
  drainMs: between(1_000, 7 * dayMs),
  bootMs: between(1_000, dayMs),
  /** How long it must stay in contact after its boot. */
  healthyMs: between(0, 3_600_000),
  reason: Reason,
};

export const RebootRequested = defineEvent({ type: "RebootRequested", fields: rebootOptions });
/** No further node begins. */
export const RebootStopped = defineEvent({
  type: "RebootStopped",
  fields: { as: Schema.Literals(["failed", "cancelled"]), why: Why },
});
/** With the numbers of its nodes, whose rows a later reboot takes over. */
export const RebootEnded = defineEvent({ type: "RebootEnded", fields: { total: Index, done: Index } });
export const RebootForgotten = defineEvent({ type: "RebootForgotten", fields: {} });
export const RebootPaused = defineEvent({ type: "RebootPaused", fields: { reason: Reason } });
export const RebootUnpaused = defineEvent({ type: "RebootUnpaused", fields: {} });

export const rebootEvents = [RebootRequested, RebootStopped, RebootEnded, RebootForgotten, RebootPaused, RebootUnpaused];
export type RebootEvent = EventOf<(typeof rebootEvents)[number]>;

const until = { until: Timestamp };

/** Its agent is asked whether it can reboot its host. */
export const NodeRebootPlanned = defineEvent({
  type: "NodeRebootPlanned",
  fields: { reboot: RebootId, incarnation: Index, ...until },
});
/** It is queued. A pause puts a node that drains back with this. */
export const NodeRebootAccepted = defineEvent({ type: "NodeRebootAccepted", fields: {} });
export const instancesMax = 200;
/** `undrains`: it was on duty, and is put back at the end. `instances` were ready on it, and must be ready again then. */
export const NodeRebootBegun = defineEvent({
  type: "NodeRebootBegun",
  fields: { undrains: Schema.Boolean, ...until, instances: Schema.optionalKey(listOf(text(200), instancesMax)) },
});
/** The node is ordered to reboot. `boot` is its current boot id: an agent in any other boot ignores the order. */
export const NodeRebootOrdered = defineEvent({ type: "NodeRebootOrdered", fields: { boot: text(64), ...until } });
/** The node has reported a new boot id. It counts as healthy if it stays in contact until `healthyAt`. */
export const NodeRebootObserved = defineEvent({
  type: "NodeRebootObserved",
  fields: { boot: text(64), healthyAt: Timestamp },
});
/** It is on duty again, and its instances start. */
export const NodeRebootResumed = defineEvent({ type: "NodeRebootResumed", fields: until });
export const NodeRebootCompleted = defineEvent({ type: "NodeRebootCompleted", fields: {} });
export const NodeRebootFailed = defineEvent({ type: "NodeRebootFailed", fields: { why: Why } });
export const NodeRebootSkipped = defineEvent({ type: "NodeRebootSkipped", fields: {} });
export const NodeRebootForgotten = defineEvent({ type: "NodeRebootForgotten", fields: {} });

export const nodeRebootEvents = [
  NodeRebootPlanned,
  NodeRebootAccepted,
  NodeRebootBegun,
  NodeRebootOrdered,
  NodeRebootObserved,
  NodeRebootResumed,
  NodeRebootCompleted,
  NodeRebootFailed,
  NodeRebootSkipped,
  NodeRebootForgotten,
];
export type NodeRebootEvent = EventOf<(typeof nodeRebootEvents)[number]>;
