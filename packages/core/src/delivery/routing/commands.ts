import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { Maintenance, Routing, RoutingId, RoutingReport } from "./spec.ts";

const operator = { roles: ["operator", "member"], id: RoutingId } as const;

/** Answers `{revision}`. A tenant's people may not issue it, because it can point the entrances at any address. */
export const SetRouting = defineCommand({ ...operator, type: "SetRouting", fields: { routing: Routing } });
export const RemoveRouting = defineCommand({ ...operator, type: "RemoveRouting", fields: {} });
/** Null ends it. */
export const SetRoutingMaintenance = defineCommand({
  type: "SetRoutingMaintenance",
  roles: ["operator"],
  tenants: "own",
  id: RoutingId,
  fields: { maintenance: Schema.NullOr(Maintenance) },
});
export const SyncRoutingPasswords = defineCommand({ type: "SyncRoutingPasswords", roles: ["member"], id: RoutingId, fields: {} });
export const ReportRouting = defineCommand({
  type: "ReportRouting",
  roles: ["agent"],
  id: RoutingId,
  fields: { stamp: Stamp, state: RoutingReport },
});
