/** The history of telemetry, and how members exchange samples. */
import * as Schema from "effect/Schema";
import { Count, named, TrueOrFalse, wholeNumber } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { seriesPerQuestion } from "../../workloads/placement/usage-topic.ts";
import { keptMeasureNames, type KeptMeasure } from "./measures.ts";

export const Column = Schema.Array(Schema.NullOr(Schema.Number));
const columns = Object.fromEntries(keptMeasureNames.map((name) => [name, Column])) as Record<KeptMeasure, typeof Column>;

/** Each column has a value for each of `times`: the mean from then until `stepMs` later, or null. */
export const Series = named(
  "Series",
  Schema.Struct({ node: Schema.String, stepMs: Count, times: Schema.Array(Count), ...columns }),
);
export type Series = typeof Series.Type;

const steps = { stepMs: Count, times: Schema.Array(Count) };

/** `cpuMillis`: 1,000 is one core. `memoryBytes` is without caches of files. */
export const InstanceSeries = named(
  "InstanceSeries",
  Schema.Struct({
    workload: Schema.String,
    ...steps,
    instances: Schema.Array(
      Schema.Struct({ placement: Schema.String, name: Schema.String, cpuMillis: Column, memoryBytes: Column }),
    ),
  }),
);
export type InstanceSeries = typeof InstanceSeries.Type;

export const trafficColumns = ["requests", "errors", "p50Ms", "p95Ms", "clientErrors", "hung"] as const;

/** Requests and errors are per second. A latency is the upper bound of its bucket, and null in a step without answers. */
export const TrafficSeries = named(
  "TrafficSeries",
  Schema.Struct({
    service: Schema.String,
    ...steps,
    requests: Column,
    errors: Column,
    p50Ms: Column,
    p95Ms: Column,
    /** Answers with 4xx, and requests without an answer. */
    clientErrors: Schema.optionalKey(Column),
    hung: Schema.optionalKey(Column),
  }),
);
export type TrafficSeries = typeof TrafficSeries.Type;

const Percent = Schema.NullOr(Schema.Number);
const NodeLoad = named(
  "NodeLoad",
  Schema.Struct({
    name: Schema.String,
    cpu: Percent,
    memory: Percent,
    instances: Count,
    workloads: Schema.Array(Schema.String),
    otherWorkloads: Count,
  }),
);
export type NodeLoad = typeof NodeLoad.Type;

const recent =
  "For `lastMs` (default: an hour), in steps of 10 s up to two hours, and else of 5 min, for a day. It needs no quorum.";

const time = Schema.optionalKey(wholeNumber(0, Number.MAX_SAFE_INTEGER));

export const telemetryRoutes = routeGroup("telemetry", "What nodes and entrances have measured.", {
  series: route({
    method: "GET",
    path: "/v1/nodes/{name}/series",
    roles: readers,
    summary: "A node's telemetry over time",
    description:
      "From `from`, or for `lastMs` (default: an hour), until `to` (default: now). The step is 10 s within the last two hours, " +
      "and else 5 min, for two weeks. Gaps are filled from the other members, unless `own` is true. It needs no quorum.",
    params: { name: Schema.String },
    query: { from: time, to: time, lastMs: time, own: Schema.optionalKey(TrueOrFalse) },
    success: Series,
  }),
  loads: route({
    method: "GET",
    path: "/v1/node-loads",
    roles: readers,
    summary: "The CPU and memory in use at each agent, and what runs there",
    description:
      "In percent, from the newest round of samples. `workloads` names the first three, and `otherWorkloads` counts the rest. It needs no quorum.",
    success: named("NodeLoads", Schema.Struct({ nodes: Schema.Array(NodeLoad) })),
  }),
  instances: route({
    method: "GET",
    path: "/v1/workloads/{name}/series",
    roles: readers,
    tenants: "own",
    summary: "The CPU and memory of instances over time",
    description:
      `\`placements\`: at most ${seriesPerQuestion}, separated by commas. ${recent} ` +
      "The values are in the memory of each instance's agent.",
    params: { name: Schema.String },
    query: { placements: Schema.String, lastMs: time },
    success: InstanceSeries,
  }),
  traffic: route({
    method: "GET",
    path: "/v1/app-services/{name}/series",
    roles: readers,
    tenants: "own",
    summary: "A service's requests, errors and latency at the entrances over time",
    description: `${recent} Gaps are filled from the other members, unless \`own\` is true.`,
    params: { name: Schema.String },
    query: { lastMs: time, own: Schema.optionalKey(TrueOrFalse) },
    success: TrafficSeries,
  }),
  samples: route({
    method: "GET",
    path: "/v1/peer/samples",
    roles: ["member"],
    summary: "The newest measures of this member's own agents",
    raw: "application/json",
  }),
});
