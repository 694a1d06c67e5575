import * as Schema from "effect/Schema";
import { BeginDisruption, disruptionRequest, EndDisruption } from "../../cluster/disruption/commands.ts";
import { disruptionFields } from "../../cluster/disruption/events.ts";
import { budgetId, describeDisruption, disruptionOf } from "../../cluster/disruption/state.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";

const path = "/v1/disruption";

export const DisruptionShown = named("Disruption", Schema.Struct({ ...disruptionFields, index: Count, message: Schema.String }));
export type DisruptionShown = typeof DisruptionShown.Type;

export const disruptionRoutes = routeGroup("disruption", "The budget that lets one member at a time be taken down on purpose.", {
  get: route({
    method: "GET",
    path,
    roles: readers,
    summary: "What holds the budget, or null",
    query: consistency,
    success: named("DisruptionBudget", Schema.Struct({ index: Count, disruption: Schema.NullOr(DisruptionShown) })),
    read: (world, { index }) => {
      const row = disruptionOf(world);
      return { index, disruption: row === undefined ? null : { ...row, message: describeDisruption(row) } };
    },
  }),
  begin: route({
    method: "POST",
    path,
    roles: ["operator"],
    summary: "Take the budget, before you stop a member by other means",
    description: "It is refused while another holds it, or the quorum cannot spare the member. The answer's index ends it again.",
    payload: Schema.Struct(disruptionRequest),
    success: Written,
    command: (_world, { payload }) => BeginDisruption.unparsed(budgetId, payload),
  }),
  end: route({
    method: "POST",
    path: `${path}/end`,
    roles: ["operator"],
    summary: "Give the budget back",
    payload: Schema.Struct({ index: Count }),
    success: Written,
    command: (_world, { payload }) => EndDisruption.unparsed(budgetId, payload),
  }),
});
