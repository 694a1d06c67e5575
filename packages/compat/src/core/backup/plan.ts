import * as current from "@aether/core/internal/backup/plan";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/backup/plan";
export const planRestore = withOwnWorld(current.planRestore);
export const planSteps = withOwnWorld(current.planSteps);
