import * as current from "@aether/core/internal/fleet/plan";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/fleet/plan";
export type { Observation as Sight } from "@aether/core/internal/fleet/plan";
export const planFleet = withOwnWorld(current.planFleet);
