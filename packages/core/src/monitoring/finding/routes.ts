import * as Schema from "effect/Schema";
import { consistency, Count, listQuery, named, nextPage, paging } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { listFindings } from "./list.ts";
import { FindingShown, OutageShown } from "./shapes.ts";
import { maySeeThing } from "./visibility.ts";
import { findOutage, isAffectedBy, needsVolume } from "../../delivery/application/outage.ts";
import { services } from "../../delivery/application/state.ts";
import { workloads } from "../../workloads/workload/state.ts";

export const findingRoutes = routeGroup("findings", "What is wrong, whom it harms, and what to do.", {
  list: route({
    method: "GET",
    path: "/v1/findings",
    roles: readers,
    tenants: "own",
    summary: "The findings, in the order of their effect",
    description: "Lost data comes first, then visitors, lost redundancy and the rest. Findings with one cause stand together.",
    query: consistency,
    success: named("Findings", Schema.Struct({ index: Count, findings: Schema.Array(FindingShown) })),
    read: (world, { index, caller }) => ({ index, findings: listFindings(world, caller) }),
  }),
  outages: route({
    method: "GET",
    path: "/v1/findings/outages",
    roles: readers,
    tenants: "own",
    summary: "For each service and workload, the first finding that keeps it from serving at this moment",
    description:
      "It waits for no rule's time, and also lists what is only starting. " +
      `With \`volume\`, only the users of that volume and the rest of their application. ${paging}`,
    query: { ...listQuery, volume: Schema.optionalKey(Schema.String) },
    success: named("Outages", Schema.Struct({ index: Count, outages: Schema.Array(OutageShown), ...nextPage })),
    list: {
      name: "outages",
      tables: [services, workloads],
      show: (_rows, id, { caller, query, now }, world): typeof OutageShown.Type | undefined => {
        if (!maySeeThing(world, caller, { noun: services.name, id })) return undefined;
        if (query.volume === undefined) return findOutage(world, id, now);
        const outage = isAffectedBy(world, id, query.volume) ? findOutage(world, id, now) : undefined;
        return outage && { ...outage, needsVolume: needsVolume(world, id, query.volume) };
      },
    },
  }),
});
