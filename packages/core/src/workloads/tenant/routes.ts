/** The routes of tenants. */
import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { consistency, Count, listQuery, named, nextPage, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { peopleOf } from "../../cluster/cluster/access.ts";
import { RemoveTenant, SetTenant } from "./commands.ts";
import { Policy, Tenant } from "./events.ts";
import { findUngrantedClaims } from "./grants.ts";
import { defaultPolicy } from "./policy.ts";
import { defaultRequestsPerSecond } from "./quotas.ts";
import { artifactQuotaOf, sumArtifactBytes } from "../artifact/quota.ts";
import { noTenant, tenants } from "./state.ts";
import { workloads } from "../workload/state.ts";
import { sumUsage } from "../capacity/ledger.ts";
import { Usage } from "../capacity/shapes.ts";

const TenantShown = named(
  "Tenant",
  Schema.Struct({
    name: Schema.String,
    version: Count,
    ...Tenant.fields,
    policy: Policy,
    used: Usage,
    /** What its artifacts hold, and the quotas that are in force, also by default. */
    artifacts: Schema.Struct({ usedBytes: Count, quotaBytes: Schema.NullOr(Count) }),
    requestsPerSecond: Count,
    workloads: Count,
    people: Schema.Array(Schema.String),
    /** What it has although its policy does not grant it. Only for one tenant, not in lists. */
    ungranted: Schema.optionalKey(Schema.Array(Schema.String)),
  }),
);
export type TenantShown = typeof TenantShown.Type;

const one = { path: "/v1/tenants/{name}", params: { name: Schema.String } } as const;

export const tenantRoutes = routeGroup("tenants", "Who shares the cluster, and how much each may use.", {
  list: route({
    method: "GET",
    path: "/v1/tenants",
    roles: readers,
    tenants: "own",
    summary: "The tenants",
    query: listQuery,
    success: named("Tenants", Schema.Struct({ index: Count, tenants: Schema.Array(TenantShown), ...nextPage })),
    list: {
      name: "tenants",
      tables: [tenants],
      show: (_rows, name, { caller }, world) => (sees(caller, name) ? showTenant(world, name) : undefined),
    },
  }),
  get: route({
    ...one,
    method: "GET",
    roles: readers,
    tenants: "own",
    summary: "One tenant, with what it uses of its quota",
    query: consistency,
    success: TenantShown,
    etag: true,
    read: (world, { params: { name }, caller }) =>
      sees(caller, name)
        ? (withUngranted(world, showTenant(world, name)) ?? noTenant(name))
        : reject("forbidden", "you see only your own tenant", `aether tenant show ${tenantOf(caller)}`),
  }),
  set: route({
    ...one,
    method: "PUT",
    roles: ["operator"],
    summary: "Create or replace a tenant",
    payload: Tenant,
    success: Written,
    command: (_world, { params, payload }) => SetTenant.unparsed(params.name, { tenant: payload }),
  }),
  remove: route({
    ...one,
    method: "DELETE",
    roles: ["operator"],
    summary: "Remove a tenant that has no workloads, revoke its people and delete its artifacts",
    success: Written,
    command: (_world, { params }) => RemoveTenant.unparsed(params.name, {}),
  }),
});

function withUngranted(world: World, shown: TenantShown | undefined): TenantShown | undefined {
  const ungranted = shown === undefined ? [] : findUngrantedClaims(world, shown.name);
  return shown && ungranted.length > 0 ? { ...shown, ungranted } : shown;
}

function showTenant(world: World, name: string): TenantShown | undefined {
  const stored = world.get(tenants, name);
  if (stored === undefined) return undefined;
  return {
    name,
    version: stored.version,
    policy: defaultPolicy,
    ...stored.row,
    used: sumUsage(world, "tenant", [name]),
    artifacts: { usedBytes: sumArtifactBytes(world, name), quotaBytes: artifactQuotaOf(stored.row) ?? null },
    requestsPerSecond: stored.row.quota.requestsPerSecond ?? defaultRequestsPerSecond,
    workloads: world.countBy(workloads, "tenant", name),
    people: peopleOf(world, name),
  };
}
