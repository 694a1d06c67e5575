/** The balancer's task as a chore. */
import { withOwnWorld } from "../../core/parameters.ts";
import * as current from "@aether/node/internal/maintenance/provisioning/balancer";
import { choreOf } from "./outcome.ts";

export * from "@aether/node/internal/maintenance/provisioning/balancer";
export const makeBalancer = withOwnWorld((p: current.BalancerParts) => choreOf(current.makeBalancer(p)));
