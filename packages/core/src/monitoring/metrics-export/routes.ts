import * as Schema from "effect/Schema";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { RemoveMetricsExport, SetMetricsExport } from "./commands.ts";
import { Collector } from "./events.ts";
import { collectorOf, otlp } from "./state.ts";

const path = "/v1/otlp";

export const otlpRoutes = routeGroup("otlp", "The OpenTelemetry collector that gets the members' metrics.", {
  get: route({
    method: "GET",
    path,
    roles: readers,
    summary: "The collector, or null",
    query: consistency,
    success: named("OtlpExport", Schema.Struct({ index: Count, collector: Schema.NullOr(Collector) })),
    read: (world, { index }) => ({ index, collector: collectorOf(world) }),
  }),
  set: route({
    method: "PUT",
    path,
    roles: ["operator"],
    summary: "Send metrics to a collector",
    payload: Collector,
    success: Written,
    command: (_world, { payload }) => SetMetricsExport.unparsed(otlp, { collector: payload }),
  }),
  remove: route({
    method: "DELETE",
    path,
    roles: ["operator"],
    summary: "Send no more metrics",
    success: Written,
    command: () => RemoveMetricsExport.unparsed(otlp, {}),
  }),
  check: route({
    method: "POST",
    path: `${path}/check`,
    roles: ["operator"],
    summary: "Have this member send its metrics now",
    success: named("OtlpCheck", Schema.Struct({ checkedBy: Schema.String, fault: Schema.NullOr(Schema.String) })),
  }),
});
