import * as Schema from "effect/Schema";
import { named, Written } from "../../kernel/route-shapes.ts";
import { route, routeGroup } from "../../kernel/route.ts";
import { FlipBond, FlipRequest, startFields } from "./commands.ts";
import { planFlip } from "./plan.ts";
import { FlipPlan } from "./spec.ts";

export const bondFlipRoutes = routeGroup(
  "bondFlips",
  "The mode of a bond, changed at both ends at once. Each flip is an operation.",
  {
    plan: route({
      method: "POST",
      path: "/v1/site/bond-flips/plan",
      roles: ["operator"],
      summary: "What a flip would do and the digest of that plan, or why it is refused",
      description: "It changes nothing.",
      payload: FlipRequest,
      success: named("BondFlipPlan", FlipPlan),
      read: (world, { payload, now }) => planFlip(world, payload, now),
    }),
    start: route({
      method: "PUT",
      path: "/v1/site/bond-flips/{id}",
      roles: ["operator"],
      summary: "Request the flip whose plan has this digest; the id is 8 hex digits of the caller's choice",
      description: "`digest` is the first approval. The flip begins when two people have approved. `digest` may be left out.",
      params: { id: Schema.String },
      payload: Schema.Struct(startFields),
      success: Written,
      command: (_world, { params, payload }) => FlipBond.unparsed(params.id, payload),
    }),
  },
);
