/** The route policy under the names of 0.2.0. */
export { allRoutes as doors } from "@aether/core/api/routes";
export type { RoutePolicy as Door } from "@aether/core/kernel/route";
export { type Verdict, judge } from "../../src/server/route-policy.ts";
