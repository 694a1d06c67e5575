import * as current from "@aether/core/internal/maintenance/provisioning/plan";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/maintenance/provisioning/plan";
export type { Observation as Sight } from "@aether/core/internal/maintenance/provisioning/plan";
export const planFleet = withOwnWorld(current.planProvisioning);
