import * as current from "../../src/fleet/plan.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/fleet/plan.ts";
export type { Observation as Sight } from "../../src/fleet/plan.ts";
export const planFleet = withOwnWorld(current.planFleet);
