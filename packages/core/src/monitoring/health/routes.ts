import { consistency } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { Verdict } from "./shapes.ts";

export const verdictRoutes = routeGroup("verdict", "How the cluster is.", {
  get: route({
    method: "GET",
    path: "/v1/verdict",
    roles: readers,
    summary: "One line of judgement, its reasons, and the next steps",
    description:
      "The member answers from its own rows and from whom it hears, also without a quorum. `consistency` makes no difference.",
    query: consistency,
    success: Verdict,
  }),
});
