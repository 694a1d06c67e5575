import { Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, NodeName } from "../../kernel/fields.ts";
import { Routing, RoutingReport } from "./spec.ts";

const first = { v: 1, level: 4 } as const;

export const RoutingSet = defineEvent({ ...first, type: "RoutingSet", fields: { revision: Index, routing: Routing } });
export const RoutingReported = defineEvent({
  ...first,
  type: "RoutingReported",
  fields: { entrance: NodeName, stamp: Stamp, state: RoutingReport },
});
export const RoutingRemoved = defineEvent({ ...first, type: "RoutingRemoved", fields: {} });

export const routingEvents = [RoutingSet, RoutingReported, RoutingRemoved];
export type RoutingEvent = EventOf<(typeof routingEvents)[number]>;
