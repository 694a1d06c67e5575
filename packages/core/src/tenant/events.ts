import * as Schema from "effect/Schema";
import { GroupName } from "../agent-token/profile.ts";
import { defineEvent, type EventOf } from "../kernel/define.ts";
import { between, Index, listOf } from "../kernel/fields.ts";
import { Kind } from "../workload-spec/spec.ts";

const limit = Schema.optionalKey(Index);

/** Bounds the specs of the tenant's own people. */
export const Policy = Schema.Struct({ kinds: listOf(Kind, 3), pools: listOf(GroupName, 100), priorityMax: between(0, 100) });
export type Policy = typeof Policy.Type;

export const Tenant = Schema.Struct({
  /** Over its volumes and the placements that are wanted running. A missing one is no limit. */
  quota: Schema.Struct({ cpuMillis: limit, memoryBytes: limit, diskBytes: limit, instances: limit }),
  vlan: Schema.NullOr(between(1, 4_094)),
  /** Without one, `defaultPolicy` holds. */
  policy: Schema.optionalKey(Policy),
});
export type Tenant = typeof Tenant.Type;

export const TenantSet = defineEvent({ type: "TenantSet", v: 1, level: 3, fields: { tenant: Tenant } });
export const TenantRemoved = defineEvent({ type: "TenantRemoved", v: 1, level: 3, fields: {} });

export const tenantEvents = [TenantSet, TenantRemoved];
export type TenantEvent = EventOf<(typeof tenantEvents)[number]>;
