/** The history of telemetry, and how members exchange samples. */
import * as Schema from "effect/Schema";
import { Count, named, TrueOrFalse, wholeNumber } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { keptMeasureNames, type KeptMeasure } from "./measures.ts";

const Column = Schema.Array(Schema.NullOr(Schema.Number));
const columns = Object.fromEntries(keptMeasureNames.map((name) => [name, Column])) as Record<KeptMeasure, typeof Column>;

/** Each column has a value for each of `times`: the mean from then until `stepMs` later, or null. */
export const Series = named(
  "Series",
  Schema.Struct({ node: Schema.String, stepMs: Count, times: Schema.Array(Count), ...columns }),
);
export type Series = typeof Series.Type;

const time = Schema.optionalKey(wholeNumber(0, Number.MAX_SAFE_INTEGER));

export const telemetryRoutes = routeGroup("telemetry", "What nodes have measured.", {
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
  samples: route({
    method: "GET",
    path: "/v1/peer/samples",
    roles: ["member"],
    summary: "The newest measures of this member's own agents",
    raw: "application/json",
  }),
});
