/** The routes of workloads and placements. Those without `read`, `list` or `command` have a handler in the daemon. */
import * as Schema from "effect/Schema";
import type { Command } from "../../kernel/command.ts";
import { consistency, Count, listQuery, named, nextPage, TrueOrFalse, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { LogSources } from "../../workloads/logs/shapes.ts";
import { MovePlacement } from "../../workloads/placement/commands.ts";
import { placements } from "../../workloads/placement/state.ts";
import { Resources } from "../../workloads/spec/spec.ts";
import * as commands from "../../workloads/workload/commands.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { serviceHint } from "../../workloads/workload/owned.ts";
import { InstanceShown, WorkloadShown, WorkloadSummary } from "../../workloads/workload/shapes.ts";
import { showInstance, showWorkload, summariseWorkload } from "./show.ts";
import { InstanceUsageShown } from "./usage.ts";
import { visibleWorkload, noWorkload } from "../../workloads/tenant/tenant-visibility.ts";

export const WorkloadsAnswer = named(
  "Workloads",
  Schema.Struct({ index: Count, workloads: Schema.Array(WorkloadSummary), ...nextPage }),
);
export const NodeInstances = named(
  "NodeInstances",
  Schema.Struct({ instances: Schema.Array(InstanceShown), reserved: Resources }),
);

const params = { name: Schema.String };
const write = { method: "POST", roles: ["operator"], success: Written } as const;

const verb = (word: string, summary: string, command: { unparsed(id: string, fields: object): Command }) =>
  route({
    ...write,
    path: `/v1/workloads/{name}/${word}`,
    tenants: "own",
    summary,
    params,
    command: (_world, request) => command.unparsed(request.params.name, {}),
  });

export const workloadRoutes = routeGroup("workloads", "What runs on the nodes.", {
  list: route({
    method: "GET",
    path: "/v1/workloads",
    roles: readers,
    tenants: "own",
    summary: "The workloads",
    description:
      "Sorted by name; each is at least as new as `index`. `removed=true` includes removed ones. `next` is the `after` of the next page.",
    query: { ...listQuery, removed: Schema.optionalKey(TrueOrFalse), tenant: Schema.optionalKey(Schema.String) },
    success: WorkloadsAnswer,
    list: {
      name: "workloads",
      tables: [workloads],
      show: (_rows, id, { query: { removed, tenant }, now, caller }, world) => {
        const workload = visibleWorkload(world, caller, id);
        if (workload === undefined || (tenant !== undefined && workload.row.spec.tenant !== tenant)) return undefined;
        return isRemoved(workload.row.wanted) && removed !== "true" ? undefined : summariseWorkload(world, workload, now);
      },
    },
  }),
  states: route({
    method: "GET",
    path: "/v1/workload-states",
    roles: readers,
    summary: "How many workloads are in each state",
    description: "As this member has them, without a quorum. Removed ones are not counted.",
    success: named("WorkloadStates", Schema.Struct({ states: Schema.Record(Schema.String, Count) })),
  }),
  usage: route({
    method: "GET",
    path: "/v1/instance-usage",
    roles: readers,
    tenants: "own",
    summary: "The CPU, memory and disk that instances use now",
    description: "`workload` may be a service. `usage` is null unless the instance runs, and its agent answers.",
    query: { workload: Schema.optionalKey(Schema.String), node: Schema.optionalKey(Schema.String) },
    success: named("InstanceUsages", Schema.Struct({ instances: Schema.Array(InstanceUsageShown) })),
  }),
  logSources: route({
    method: "GET",
    path: "/v1/workloads/{name}/log-sources",
    roles: readers,
    tenants: "own",
    summary: "The nodes that have logs of a workload, a service or an application",
    description:
      "With `application` the name means only an application. With `forgotten` the agents are asked for logs of earlier placements too.",
    params: { name: Schema.String },
    query: { ...consistency, application: Schema.optionalKey(TrueOrFalse), forgotten: Schema.optionalKey(TrueOrFalse) },
    success: LogSources,
  }),
  get: route({
    method: "GET",
    path: "/v1/workloads/{name}",
    roles: readers,
    tenants: "own",
    summary: "One workload with its instances",
    params,
    query: consistency,
    success: WorkloadShown,
    etag: true,
    read: (world, { params: { name }, now, caller }) => {
      const workload = visibleWorkload(world, caller, name);
      return workload === undefined ? (serviceHint(world, caller, name) ?? noWorkload(name)) : showWorkload(world, workload, now);
    },
  }),
  declare: route({
    ...write,
    method: "PUT",
    path: "/v1/workloads/{name}",
    tenants: "own",
    summary: "Create or update a workload, and run it",
    params,
    payload: Schema.Struct(commands.declareFields),
    command: (_world, request) => commands.DeclareWorkload.unparsed(request.params.name, request.payload),
  }),
  stop: verb("stop", "Stop its instances and free their reservations", commands.StopWorkload),
  start: verb("start", "Run a stopped workload, or finished instances, again", commands.StartWorkload),
  restart: verb("restart", "Restart its instances in place; run a scheduled job now", commands.RestartWorkload),
  recover: verb("recover", "Bring back a removed workload, stopped", commands.RecoverWorkload),
  remove: route({
    ...write,
    path: "/v1/workloads/{name}/remove",
    tenants: "own",
    summary: "Remove a workload; with `purge`, for good",
    params,
    payload: Schema.Struct(commands.removeFields),
    command: (_world, request) => commands.RemoveWorkload.unparsed(request.params.name, request.payload),
  }),
  onNode: route({
    method: "GET",
    path: "/v1/nodes/{name}/instances",
    roles: readers,
    summary: "The instances that hold a reservation on a node",
    params,
    query: consistency,
    success: NodeInstances,
    read: (world, { params: { name } }) => {
      const { cpuMillis, memoryBytes, diskBytes } = sumAccount(world, "node", name).reserved;
      return {
        instances: world.by(placements, "node", name).map((each) => showInstance(world, each)),
        reserved: { cpuMillis, memoryBytes, diskBytes },
      };
    },
  }),
  move: route({
    ...write,
    path: "/v1/placements/{id}/move",
    summary: "Auction an instance among the other nodes",
    params: { id: Schema.String },
    command: (_world, request) => MovePlacement.unparsed(request.params.id, {}),
  }),
});
