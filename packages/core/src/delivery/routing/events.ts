import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, NodeName } from "../../kernel/fields.ts";
import { Maintenance, Routing, RoutingReport } from "./spec.ts";

export const RoutingSet = defineEvent({ type: "RoutingSet", fields: { revision: Index, routing: Routing } });
export const RoutingReported = defineEvent({
  type: "RoutingReported",
  fields: { entrance: NodeName, stamp: Stamp, state: RoutingReport },
});
export const RoutingRemoved = defineEvent({ type: "RoutingRemoved", fields: {} });
/** Null ends the maintenance. It raises the revision, so that the entrances confirm it. */
export const RoutingMaintenanceSet = defineEvent({
  type: "RoutingMaintenanceSet",
  fields: { revision: Index, maintenance: Schema.NullOr(Maintenance) },
});
/** The revisions of the secrets that hold the routes' passwords, by path. */
export const RoutingPasswordsChanged = defineEvent({
  type: "RoutingPasswordsChanged",
  fields: { revisions: Schema.Record(Schema.String, Index) },
});

export const routingEvents = [RoutingSet, RoutingReported, RoutingRemoved, RoutingMaintenanceSet, RoutingPasswordsChanged];
export type RoutingEvent = EventOf<(typeof routingEvents)[number]>;
