import * as Schema from "effect/Schema";
import { named, Count, listQuery, nextPage, paging } from "../../kernel/route-shapes.ts";
import { route, routeGroup, readers } from "../../kernel/route.ts";
import { sees } from "../../kernel/tenancy.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { services } from "../application/state.ts";
import { findOutage, isAffectedBy, needsVolume } from "./find.ts";

const OutageShown = named(
  "Outage",
  Schema.Struct({
    id: Schema.String,
    name: Schema.String,
    application: Schema.NullOr(Schema.String),
    needsVolume: Schema.optionalKey(Schema.Boolean),
    why: Schema.String,
    command: Schema.String,
    outlook: Schema.Literals(["starting", "failing", "lasting", "blocked"]),
  }),
);

export const outageRoutes = routeGroup("outages", "What should serve, and does not.", {
  list: route({
    method: "GET",
    path: "/v1/outages",
    roles: readers,
    tenants: "own",
    summary: "The services and workloads that do not serve as declared",
    description: `With \`volume\`, only the users of that volume and the rest of their application. ${paging}`,
    query: { ...listQuery, volume: Schema.optionalKey(Schema.String) },
    success: named("Outages", Schema.Struct({ index: Count, outages: Schema.Array(OutageShown), ...nextPage })),
    list: {
      name: "outages",
      tables: [services, workloads],
      show: (_rows, id, { caller, query, now }, world): typeof OutageShown.Type | undefined => {
        const owner = world.get(services, id)?.row ?? world.get(workloads, id)?.row.spec;
        if (!sees(caller, owner?.tenant)) return undefined;
        if (query.volume === undefined) return findOutage(world, id, now);
        const outage = isAffectedBy(world, id, query.volume) ? findOutage(world, id, now) : undefined;
        return outage && { ...outage, needsVolume: needsVolume(world, id, query.volume) };
      },
    },
  }),
});
