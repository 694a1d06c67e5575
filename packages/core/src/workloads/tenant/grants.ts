/** Host names, ports and `stay` are granted by a tenant's policy, since the cluster has each only once (docs/internals/workloads.md). */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { isPortOfOthers } from "./ports.ts";
import { routings, type RoutingRow } from "../../delivery/routing/state.ts";
import { portKey } from "../spec/needs.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import { workloads } from "../workload/state.ts";
import { portRangeText, type Policy, type Tenant } from "./events.ts";
import { tenants } from "./state.ts";

type Route = RoutingRow["routing"]["routes"][number];
type Grants = Pick<Policy, "hosts" | "ports" | "stay" | "networks">;

interface Claim {
  /** It also tells one claim from another. */
  readonly text: string;
  /** What grants it, as flag of `tenant set`. */
  readonly flag: string;
  readonly isGranted: (grants: Grants) => boolean;
}

export const grantKeys = ["hosts", "ports", "stay", "networks", "capabilities", "devices", "sysctls"] as const;
const hasGrants = ({ policy }: Tenant): boolean => grantKeys.some((key) => policy?.[key] !== undefined);

/**
 * Refuses a tenant's workload that claims what the policy does not grant. A workload keeps the claims that it already has, from before
 * there were grants or from an operator.
 */
export function specGrantRefusal(world: World, caller: Identity, id: string, spec: WorkloadSpec): Rejection | null {
  const tenant = tenantOf(caller);
  const before = world.get(workloads, id)?.row.spec;
  if (tenant === undefined) return null;
  const held = before === undefined ? [] : fixedPortsOf(before.template).map(({ port, protocol }) => portKey(port, protocol));
  const taken = fixedPortsOf(spec.template).find(
    ({ port, protocol }) => !held.includes(portKey(port, protocol)) && isPortOfOthers(world, tenant, port, protocol),
  );
  return (
    refusal(world, tenant, claimsOfSpec(spec), before === undefined ? [] : claimsOfSpec(before)) ??
    (taken === undefined ? null : reject("conflict", `port ${taken.port} is taken`, "choose another, or leave host out"))
  );
}

/** The same for routes. `stable`: those of the service's release, which a restore may not have routed yet. */
export function routeGrantRefusal(
  world: World,
  caller: Identity,
  routes: readonly Route[],
  stable: readonly Route[],
): Rejection | null {
  const tenant = tenantOf(caller);
  if (tenant === undefined) return null;
  return refusal(world, tenant, routes.flatMap(claimsOfRoute), [...stable, ...routesOf(world, tenant)].flatMap(claimsOfRoute));
}

export const isHostGranted = (world: World, tenant: string, host: string): boolean =>
  world.get(tenants, tenant)?.row.policy?.hosts?.some((grant) => coversHost(grant, host)) === true;

/** What the tenant has, and could not get again once it has given it up. */
export function findUngrantedClaims(world: World, tenant: string): readonly string[] {
  const grants = world.get(tenants, tenant)?.row.policy ?? {};
  const claims = [
    ...routesOf(world, tenant).flatMap(claimsOfRoute),
    ...world.by(workloads, "tenant", tenant).flatMap(({ row }) => claimsOfSpec(row.spec)),
  ];
  return [...new Set(claims.flatMap(({ text, isGranted }) => (isGranted(grants) ? [] : text)))].toSorted();
}

/** Why this tenant cannot have these grants. */
export function grantsRefusal(world: World, id: string, tenant: Tenant): Rejection | null {
  if (!hasGrants(tenant)) return null;
  const { hosts = [], ports = [] } = tenant.policy ?? {};
  const others = [...world.all(tenants)].filter((other) => other.id !== id).toSorted((a, b) => (a.id < b.id ? -1 : 1));
  for (const { id: other, row } of others) {
    const host = row.policy?.hosts?.find((theirs) => hosts.some((own) => coversHost(own, theirs) || coversHost(theirs, own)));
    const range = row.policy?.ports?.find((theirs) => ports.some(({ from, to }) => from <= theirs.to && theirs.from <= to));
    const what = host ?? (range && `the ports ${portRangeText(range)}`);
    if (what !== undefined) return reject("conflict", `tenant ${other} has ${what}`, `see: aether tenant show ${other}`);
  }
  return null;
}

function refusal(world: World, tenant: string, claims: readonly Claim[], held: readonly Claim[]): Rejection | null {
  const grants = world.get(tenants, tenant)?.row.policy ?? {};
  const kept = new Set(held.map(({ text }) => text));
  const lacking = claims.filter(({ text, isGranted }) => !kept.has(text) && !isGranted(grants));
  if (lacking[0] === undefined) return null;
  return reject(
    "forbidden",
    `tenant ${tenant} has no grant for ${[...new Set(lacking.map(({ text }) => text))].join(", or ")}`,
    `an operator of the cluster adds it with ${lacking[0].flag}; see: aether tenant show ${tenant}`,
  );
}

/** Unlike a route's, a grant's star stands for any number of labels. */
export const coversHost = (grant: string, host: string): boolean =>
  grant.startsWith("*.") ? host.endsWith(grant.slice(1)) : grant === host;

const routesOf = (world: World, tenant: string): readonly Route[] =>
  world.by(routings, "tenant", tenant).flatMap(({ row }) => row.routing.routes);

const fixedPortsOf = ({ ports }: Template) =>
  ports.flatMap(({ host: port, protocol }) => (port === undefined ? [] : { port, protocol }));

const portClaim = (text: string, port: number): Claim => ({
  text,
  flag: "--ports",
  isGranted: ({ ports = [] }) => ports.some(({ from, to }) => from <= port && port <= to),
});

/** No tenant gets a route without a host, and routing says so itself. */
function claimsOfRoute(route: Route): readonly Claim[] {
  if (!("host" in route)) return [portClaim(`the route's port ${route.port}`, route.port)];
  const isGranted = ({ hosts = [] }: Grants): boolean => hosts.some((grant) => coversHost(grant, route.host));
  return route.host === "*" ? [] : [{ text: `the host ${route.host}`, flag: "--hosts", isGranted }];
}

/** An instance that runs on without a lease changes how its whole node is fenced. One that must migrate can hold up its drain for ever. */
const stayClaim = (text: string): Claim => ({ text, flag: "--stay on", isGranted: ({ stay }) => stay === true });

const networkClaim = (name: string): Claim => ({
  text: `the network ${name}`,
  flag: "--networks",
  isGranted: ({ networks = [] }) => networks.includes(name),
});

const claimsOfSpec = ({ template, onDrain }: WorkloadSpec): readonly Claim[] => [
  ...fixedPortsOf(template).map(({ port, protocol }) => portClaim(`the fixed port ${portKey(port, protocol)}`, port)),
  ...(template.vm?.network === undefined ? [] : [networkClaim(template.vm.network.name)]),
  ...(template.stay === true ? [stayClaim("stay")] : []),
  ...(template.whenCutOff === "run" ? [stayClaim('when_cut_off = "run"')] : []),
  ...(onDrain === "migrate" ? [stayClaim('on_drain = "migrate"')] : []),
];
