import * as current from "../../src/backup/plan.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/backup/plan.ts";
export const planRestore = withOwnWorld(current.planRestore);
export const planSteps = withOwnWorld(current.planSteps);
