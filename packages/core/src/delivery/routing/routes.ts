import * as Schema from "effect/Schema";
import { findingsField } from "../../cluster/findings/findings-field.ts";
import { Count, listQuery, named, nextPage, paging, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { sees } from "../../kernel/tenancy.ts";
import { routeAddresses } from "./addresses.ts";
import { SetRoutingMaintenance } from "./commands.ts";
import { entrancesBehind } from "./confirmation.ts";
import { Maintenance, Routing } from "./spec.ts";
import { routings } from "./state.ts";
import { fullNameField } from "../../workloads/names/resolve.ts";
import { ListedFindings } from "../../kernel/finding-shapes.ts";
import { services } from "../application/state.ts";

export const RoutingShown = named(
  "Routing",
  Schema.Struct({
    service: Schema.String,
    /** Of its service, such as `shop/web`. */
    fullName: Schema.optionalKey(Schema.String),
    revision: Count,
    /** The live entrances that have not confirmed this revision. */
    behind: Schema.Array(Schema.String),
    /** Where each of `routes` is reached. Empty while no entrance serves. */
    addresses: Schema.optionalKey(Schema.Array(Schema.String)),
    /** Only while the service is in maintenance. */
    maintenance: Schema.optionalKey(Maintenance),
    findings: Schema.optionalKey(ListedFindings),
    ...Routing.fields,
  }),
);
export type RoutingShown = typeof RoutingShown.Type;

export const routingRoutes = routeGroup("routings", "How the entrances send traffic to services.", {
  list: route({
    method: "GET",
    path: "/v1/routings",
    roles: readers,
    tenants: "own",
    summary: "Each service's routes, sides and weights",
    description: paging,
    query: listQuery,
    success: Schema.Struct({ index: Count, routings: Schema.Array(RoutingShown), ...nextPage }),
    list: {
      name: "routings",
      tables: [routings],
      show: (rows, service, { caller }, world): RoutingShown | undefined => {
        const row = rows.get(routings, service)?.row;
        if (row === undefined || !sees(caller, row.routing.tenant)) return undefined;
        const behind = entrancesBehind(world, service, row.revision);
        const addresses = routeAddresses(world, row.routing.routes);
        const { revision, maintenance } = row;
        return {
          service,
          ...fullNameField(world, service),
          revision,
          behind,
          addresses,
          ...(maintenance && { maintenance }),
          ...findingsField(world, [
            [services.name, service],
            [routings.name, service],
          ]),
          ...row.routing,
        };
      },
    },
  }),
  beginMaintenance: route({
    method: "PUT",
    path: "/v1/routings/{service}/maintenance",
    roles: ["operator"],
    tenants: "own",
    summary: "Answer a service's visitors with 503 and its maintenance page",
    params: { service: Schema.String },
    payload: Maintenance,
    success: Written,
    command: (_world, { params, payload }) => SetRoutingMaintenance.unparsed(params.service, { maintenance: payload }),
  }),
  endMaintenance: route({
    method: "DELETE",
    path: "/v1/routings/{service}/maintenance",
    roles: ["operator"],
    tenants: "own",
    summary: "Serve a service's visitors again",
    params: { service: Schema.String },
    success: Written,
    command: (_world, { params }) => SetRoutingMaintenance.unparsed(params.service, { maintenance: null }),
  }),
});
