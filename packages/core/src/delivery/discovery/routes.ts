/**
 * The routes of service discovery. A *service* here is a workload that other programs can find by name. An instance is *listed* while DNS
 * shows it. A *feed* copies the listed instances to a DNS zone or a Consul catalog outside the cluster.
 */
import * as Schema from "effect/Schema";
import { findAlias } from "../application/alias.ts";
import { reject } from "../../kernel/command.ts";
import { consistency, Count, listQuery, named, nextPage, TrueOrFalse, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { World } from "../../kernel/world.ts";
import { isActive, isServing, placements, type Placement } from "../../workloads/placement/state.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { visibleWorkload } from "../../workloads/tenant/tenant-visibility.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { lastingPorts } from "./address.ts";
import { RemoveFeed, SetFeed } from "./commands.ts";
import { noFeed, roomIn } from "./decide.ts";
import { EndpointFields } from "./events.ts";
import { FeedTarget } from "./feed-target.ts";
import { clusterDomain, instanceName, serviceName } from "./naming.ts";
import { endpoints, feeds, reportedEndpoint, type FeedRow } from "./state.ts";
import { shortNameOf } from "../../workloads/names/names.ts";
import { fullNameField } from "../../workloads/names/resolve.ts";
import { rolesField } from "../../workloads/placement/roles.ts";
import { roleAddressName, type Role } from "../../workloads/spec/roles.ts";

const summary = {
  name: Schema.String,
  /** Of an application's release, such as `shop/web-r3`. */
  fullName: Schema.optionalKey(Schema.String),
  dnsName: Schema.String,
  tenant: Schema.NullOr(Schema.String),
  pool: Schema.String,
  /** `port` is null where each node picks one. */
  ports: Schema.Array(Schema.Struct({ name: Schema.String, protocol: Schema.String, port: Schema.NullOr(Count) })),
  /** "NAME:PORT" for each port: the lasting address, for workloads that use the service. */
  addresses: Schema.optionalKey(Schema.Array(Schema.String)),
  /** The name of each role's address, such as `db-primary`, by the role. */
  roles: Schema.optionalKey(Schema.Record(Schema.String, Schema.String)),
  /** Instances that DNS shows. */
  listed: Count,
};
const ServiceSummary = named("ServiceSummary", Schema.Struct(summary));
export type ServiceSummary = typeof ServiceSummary.Type;

const ServiceInstance = Schema.Struct({
  name: Schema.String,
  dnsName: Schema.String,
  node: Schema.String,
  /** `unconfirmed`: its node last called it healthy, but nobody reaches it, or the leader has yet to list it. */
  state: Schema.Literals(["listed", "not-ready", "unconfirmed", "over-limit"]),
  host: Schema.NullOr(Schema.String),
  ports: EndpointFields.fields.ports,
  /** The roles whose checks it passes on its own node. Absent if it has none. */
  roles: Schema.optionalKey(Schema.Array(Schema.String)),
});
const ServiceShown = named("Service", Schema.Struct({ ...summary, instances: Schema.Array(ServiceInstance) }));
export type ServiceShown = typeof ServiceShown.Type;

const params = { name: Schema.String };

export const serviceRoutes = routeGroup("services", "Workloads with ports, and where their healthy instances answer.", {
  list: route({
    method: "GET",
    path: "/v1/services",
    roles: readers,
    tenants: "own",
    summary: "The services",
    query: listQuery,
    success: named("Services", Schema.Struct({ index: Count, services: Schema.Array(ServiceSummary), ...nextPage })),
    list: {
      name: "services",
      tables: [workloads],
      show: (_rows, id, { caller }, world) => {
        const workload = visibleWorkload(world, caller, id);
        return workload === undefined || whyNoService(workload) !== undefined ? undefined : summariseService(world, workload);
      },
    },
  }),
  get: route({
    method: "GET",
    path: "/v1/services/{name}",
    roles: readers,
    tenants: "own",
    summary: "One service with its instances",
    params,
    query: consistency,
    success: ServiceShown,
    read: (world, { params: { name }, caller }) => {
      // The name of an application's service stands for the workload of the release that DNS answers with.
      const release = world.by(workloads, "service", name).find(({ id }) => findAlias(world, id) === name);
      const workload = visibleWorkload(world, caller, release?.id ?? name);
      if (workload === undefined)
        return reject("not_found", `there is no service ${name}`, "aether service list shows the services");
      const why = whyNoService(workload);
      if (why !== undefined)
        return reject(
          "not_found",
          `workload ${name} is no service: ${why}`,
          "a service is a workload with [[ports]] that is no job",
        );
      const active = world.by(placements, "workload", workload.id).filter(({ row }) => isActive(row));
      // Shorter slots come first, so that 2 comes before 10.
      const instances = active.toSorted((a, b) => a.row.slot.length - b.row.slot.length).map((one) => showInstance(world, one));
      return { ...summariseService(world, workload), instances };
    },
  }),
});

function whyNoService({ row: { spec, wanted } }: Workload): string | undefined {
  if (isRemoved(wanted)) return "it is removed";
  if (spec.type === "job") return "it is a job";
  return spec.template.ports.length === 0 && spec.template.vm?.network === undefined ? "it has no ports" : undefined;
}

const summariseService = (world: World, { id, row: { spec } }: Workload): ServiceSummary => ({
  name: id,
  ...fullNameField(world, id),
  dnsName: `${serviceName(findAlias(world, id) ?? id)}.${clusterDomain}`,
  tenant: spec.tenant ?? null,
  pool: spec.constraints.pool,
  ports: spec.template.ports.map(({ name, protocol, host }) => ({ name, protocol, port: host ?? null })),
  addresses: lastingPorts(spec.template.ports).map((port) => `${shortNameOf(world, spec.service ?? id)}:${port}`),
  ...(spec.template.roles && { roles: nameRoleAddresses(shortNameOf(world, spec.service ?? id), spec.template.roles) }),
  listed: world.countBy(endpoints, "service", id),
});

const nameRoleAddresses = (service: string, roles: readonly Role[]): Record<string, string> =>
  Object.fromEntries(roles.map(({ name }) => [name, roleAddressName(service, name)]));

function showInstance(world: World, { id, row }: Placement): typeof ServiceInstance.Type {
  const listed = world.get(endpoints, id)?.row;
  const reported = reportedEndpoint(world, id);
  const isOverLimit = isServing(row) && reported && !roomIn(world)(id, reported);
  const whyUnlistedIfServing = isOverLimit ? "over-limit" : "unconfirmed";
  const unlisted = isServing(row) ? whyUnlistedIfServing : "not-ready";
  const { host = null, ports = [] } = listed ?? reported ?? {};
  return {
    name: `${row.workload}.${row.slot}`,
    dnsName: `${instanceName({ service: findAlias(world, row.workload) ?? row.workload, slot: row.slot })}.${clusterDomain}`,
    node: row.node,
    state: listed === undefined ? unlisted : "listed",
    host,
    ports,
    ...rolesField(row),
  };
}

const FeedShown = named(
  "Feed",
  Schema.Struct({
    name: Schema.String,
    target: FeedTarget,
    /** `pending`: the leader has not reconciled the target since an operator last set or removed the feed. */
    state: Schema.Literals(["pending", "ready", "failed"]),
    removing: Schema.Boolean,
    fault: Schema.NullOr(Schema.String),
    /** Since when the feed has had this state and fault. */
    since: Schema.NullOr(Count),
  }),
);
export type FeedShown = typeof FeedShown.Type;

function feedShown(name: string, { target, removing, order, seen }: FeedRow): FeedShown {
  if (seen?.order !== order) return { name, target, state: "pending", removing, fault: null, since: null };
  return { name, target, state: seen.fault === "" ? "ready" : "failed", removing, fault: seen.fault || null, since: seen.at };
}

const oneFeed = { path: "/v1/service-feeds/{name}", params } as const;

export const feedRoutes = routeGroup(
  "serviceFeeds",
  "DNS zones and Consul catalogs that the leader keeps up with the services.",
  {
    list: route({
      method: "GET",
      path: "/v1/service-feeds",
      roles: readers,
      summary: "All feeds",
      query: consistency,
      success: named("Feeds", Schema.Struct({ index: Count, feeds: Schema.Array(FeedShown) })),
      read: (world, { index }) => ({
        index,
        feeds: Array.from(world.all(feeds), ({ id, row }) => feedShown(id, row)).toSorted((a, b) => (a.name < b.name ? -1 : 1)),
      }),
    }),
    get: route({
      ...oneFeed,
      method: "GET",
      roles: readers,
      summary: "One feed",
      query: consistency,
      success: FeedShown,
      read: (world, { params: { name } }) => {
        const row = world.get(feeds, name)?.row;
        return row === undefined ? noFeed(name) : feedShown(name, row);
      },
    }),
    set: route({
      ...oneFeed,
      method: "PUT",
      roles: ["operator"],
      summary: "Declare a feed, and have its target compared",
      payload: FeedTarget,
      success: Written,
      command: (_world, request) => SetFeed.unparsed(request.params.name, { target: request.payload }),
    }),
    remove: route({
      ...oneFeed,
      method: "DELETE",
      roles: ["operator"],
      summary: "Take back what a feed has made and forget it; with force, only forget it",
      query: { force: Schema.optionalKey(TrueOrFalse) },
      success: Written,
      command: (_world, request) => RemoveFeed.unparsed(request.params.name, { force: request.query.force === "true" }),
    }),
  },
);
