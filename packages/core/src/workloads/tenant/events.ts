import * as Schema from "effect/Schema";
import { GroupName } from "../../kernel/labels.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, Index, listOf, matching } from "../../kernel/fields.ts";
import { Capability, DevicePath, SysctlName } from "../spec/container.ts";
import { Kind } from "../spec/keys/stored-values.ts";
import { Name } from "../spec/spec.ts";

const limit = Schema.optionalKey(Index);

const label = "[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?";
const HostGrant = matching(
  new RegExp(`^(?=.{1,253}$)(?:\\*\\.)?${label}(?:\\.${label})*$`),
  "a DNS name in lower case, or *.DOMAIN for all names below it",
);

/** Below 1024 lie the node's own services and its resolver. Nodes give the ports from 20000 to 32767 to instances and to lasting addresses. */
const PortRange = Schema.Struct({ from: between(1, 65_535), to: between(1, 65_535) }).check(
  Schema.makeFilter(({ from, to }) => from <= to && (from >= 32_768 || (from >= 1_024 && to < 20_000)), {
    expected: "ports from 1024 to 19999, or from 32768 on",
  }),
);
export const portRangeText = ({ from, to }: typeof PortRange.Type): string => (from === to ? String(from) : `${from}-${to}`);

/** Bounds the specs of the tenant's own people. */
export const Policy = Schema.Struct({
  kinds: listOf(Kind, 3),
  pools: listOf(GroupName, 100),
  priorityMax: between(0, 100),
  // See grants.ts.
  hosts: Schema.optionalKey(listOf(HostGrant, 256)),
  ports: Schema.optionalKey(listOf(PortRange, 64)),
  stay: Schema.optionalKey(Schema.Literal(true)),
  networks: Schema.optionalKey(listOf(Name, 64)),
  // See policy.ts.
  capabilities: Schema.optionalKey(listOf(Capability, 48)),
  devices: Schema.optionalKey(listOf(DevicePath, 64)),
  sysctls: Schema.optionalKey(listOf(SysctlName, 64)),
});
export type Policy = typeof Policy.Type;

export const Tenant = Schema.Struct({
  /** Over its volumes and the placements that are wanted running. A missing one is no limit. */
  quota: Schema.Struct({
    cpuMillis: limit,
    memoryBytes: limit,
    diskBytes: limit,
    instances: limit,
    // See quotas.ts, which also has their defaults.
    artifactBytes: limit,
    requestsPerSecond: Schema.optionalKey(between(1, 1_000_000)),
  }),
  vlan: Schema.NullOr(between(1, 4_094)),
  /** Without one, `defaultPolicy` holds. */
  policy: Schema.optionalKey(Policy),
});
export type Tenant = typeof Tenant.Type;

export const TenantSet = defineEvent({ type: "TenantSet", fields: { tenant: Tenant } });
export const TenantRemoved = defineEvent({ type: "TenantRemoved", fields: {} });

export const tenantEvents = [TenantSet, TenantRemoved];
export type TenantEvent = EventOf<(typeof tenantEvents)[number]>;
