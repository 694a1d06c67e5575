import * as current from "@aether/core/internal/cluster/backup-format/plan";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/backup-format/plan";
export const planRestore = withOwnWorld(current.planRestore);
export const planSteps = withOwnWorld(current.planSteps);
