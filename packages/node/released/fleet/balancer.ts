/** The balancer's task as a chore. */
import { withOwnWorld } from "@aether/core/released/parameters";
import * as current from "../../src/fleet/balancer.ts";
import { choreOf } from "./outcome.ts";

export * from "../../src/fleet/balancer.ts";
export const makeBalancer = withOwnWorld((p: current.BalancerParts) => choreOf(current.makeBalancer(p)));
