import { viewKey } from "../../kernel/view-key.ts";
import type { RoutingView } from "./spec.ts";

/** A service's routes and the instances behind them, under the routing's id. All entrances get it. */
export const routingsInView = viewKey<RoutingView>("routing");
