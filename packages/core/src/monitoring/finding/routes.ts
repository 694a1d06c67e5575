import * as Schema from "effect/Schema";
import { consistency, Count, named } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { listFindings } from "./list.ts";
import { FindingShown } from "./shapes.ts";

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
});
