export type { RoutePolicy as Door } from "@aether/core/kernel/route";
export { doors } from "../adapters.ts";
export { type Verdict, judge } from "../../src/server/route-policy.ts";
