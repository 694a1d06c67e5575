import { agents } from "../../cluster/agent/state.ts";
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { findAlias } from "../application/alias.ts";
import { parseAddress } from "../../kernel/address.ts";
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import { calleeGroupsOf, type NetworkAddress } from "../../network/address/state.ts";
import { reportedRoles } from "../../workloads/placement/roles.ts";
import { isActive, isServing, placements, workloadOf, type PlacementRow } from "../../workloads/placement/state.ts";
import { privatePortsOf } from "../../workloads/spec/private-ports.ts";
import { templateAt, workloads } from "../../workloads/workload/state.ts";
import { servedAddressOf } from "../routing/private-address.ts";
import type { AddressRow } from "./address.ts";
import type { EndpointRow } from "./endpoint.ts";
import type { AddressEvent, EndpointEvent, FeedEvent } from "./events.ts";
import type { FeedTarget } from "./feed-target.ts";

export const endpoints: Table<EndpointRow, "service" | "cluster" | "group"> = {
  name: "endpoint",
  indexes: { service: (_row, id) => [workloadOf(id)], cluster: () => [""], group: (row) => row.groups ?? [] },
  sums: { cluster: ({ ports }) => ({ ports: ports.length }) },
};

export const evolveEndpoint = (_row: EndpointRow | undefined, event: EndpointEvent): EndpointRow | undefined =>
  event.type === "EndpointListed" ? event.endpoint : undefined;

/** Every agent stores every endpoint, so these bound its memory. */
export const limits = { instancesOfService: 1_000, portsOfCluster: 20_000 };

export const listedPorts = (world: World): number => world.sumBy(endpoints, "cluster", "")["ports"] ?? 0;

/** The placement's endpoint according to its node's latest report. Undefined if it does not serve, or has no port and no address of its own. */
export function reportedEndpoint(world: World, id: string): EndpointRow | undefined {
  const row = world.get(placements, id)?.row;
  if (row?.report == null) return undefined;
  const address = servedAddressOf(world, { id, row });
  const hasOwnAddress = row.nic !== undefined || (address !== undefined && row.report.state.link !== "host");
  if (row.report.state.ports.length === 0 && !hasOwnAddress) return undefined;
  if (row.workloadType === "job" || !isActive(row) || !isServing(row)) return undefined;
  const { host, ports: bound } = row.report.state;
  const pool = world.get(agents, row.node)?.row.profile.pool;
  const template = declaredTemplateOf(world, row);
  const claims = reportedRoles(row).filter((name) =>
    template?.roles?.some((role) => role.name === name && role.command !== undefined),
  );
  const ports = (template?.ports ?? []).flatMap(({ name, protocol }) => {
    const port = bound.find((one) => one.name === name)?.port;
    return port === undefined ? [] : { name, protocol, port };
  });
  if (pool === undefined || (ports.length === 0 && !hasOwnAddress) || !isIpAddress(host)) return undefined;
  const alias = findAlias(world, row.workload);
  return {
    node: row.node,
    pool,
    ...(row.tenant !== undefined && { tenant: row.tenant }),
    ...(alias !== undefined && { alias }),
    host,
    ports,
    ...(address && privateFieldsOf(world, row, address)),
    ...(claims.length > 0 && { claims }),
  };
}

/** Without the plugged disks: to read them would subscribe the controller of endpoints to volumes. */
function declaredTemplateOf(world: World, { workload, revision }: PlacementRow) {
  const owner = world.get(workloads, workload)?.row;
  return owner && templateAt(owner, revision);
}

function privateFieldsOf(world: World, row: PlacementRow, address: NetworkAddress) {
  const published = listPublished(world, row);
  return {
    address: address.id,
    groups: calleeGroupsOf(address.row),
    ...(published.length > 0 && { published }),
    ...(networkSettingsOf(world)?.mode === "enforcing" && { isPrivate: true as const }),
  };
}

function listPublished(world: World, row: PlacementRow): NonNullable<EndpointRow["published"]> {
  const { link, ports = [], published = [] } = row.report?.state ?? {};
  const template = declaredTemplateOf(world, row);
  if (link !== "host" || template === undefined) return published;
  const closed = privatePortsOf(template, true).map(({ name }) => name);
  return ports.filter(({ name }) => !closed.includes(name));
}

const isIpAddress = (host: string): boolean =>
  parseAddress(`[${host.includes(":") ? "" : "::"}${host}]:1`) !== null && /[.:]/.test(host);

export const addresses: Table<AddressRow> = { name: "service-address" };

export const evolveAddress = (_row: AddressRow | undefined, event: AddressEvent): AddressRow | undefined =>
  event.type === "ServiceAddressSet" ? event.address : undefined;

export interface FeedRow {
  readonly target: FeedTarget;
  /** The feed's records are being deleted at the target. After that the row is removed. */
  readonly removing: boolean;
  /** Index of the entry in which an operator last asked for something. */
  readonly order: number;
  /** The leader's last outcome, recorded when it changes. */
  readonly seen: { readonly order: number; readonly fault: string; readonly at: number } | null;
}

export const feeds: Table<FeedRow> = { name: "feed" };

export function evolveFeed(row: FeedRow | undefined, event: FeedEvent, { index, at }: EventContext): FeedRow | undefined {
  switch (event.type) {
    case "FeedSet":
      return { target: event.target, removing: false, order: index, seen: null };
    case "FeedRemovalOrdered":
      return row && { ...row, removing: true, order: index };
    case "FeedObserved":
      return row && { ...row, seen: { order: event.order, fault: event.fault, at } };
    case "FeedRemoved":
      return undefined;
    default:
      throw foreignEvent("feed", event);
  }
}
