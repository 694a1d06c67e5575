import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../kernel/define.ts";
import { between, Index } from "../kernel/fields.ts";

const limit = Schema.optionalKey(Index);

export const Tenant = Schema.Struct({
  /** Over its volumes and the placements that are wanted running. A missing one is no limit. */
  quota: Schema.Struct({ cpuMillis: limit, memoryBytes: limit, diskBytes: limit, instances: limit }),
  vlan: Schema.NullOr(between(1, 4_094)),
});
export type Tenant = typeof Tenant.Type;

export const TenantSet = defineEvent({ type: "TenantSet", v: 1, level: 3, fields: { tenant: Tenant } });
export const TenantRemoved = defineEvent({ type: "TenantRemoved", v: 1, level: 3, fields: {} });

export const tenantEvents = [TenantSet, TenantRemoved];
export type TenantEvent = EventOf<(typeof tenantEvents)[number]>;
