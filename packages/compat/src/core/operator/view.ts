import * as current from "@aether/core/internal/identity/operator/view";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/identity/operator/view";
export const allOperators = withOwnWorld(current.allOperators);
export const operatorOf = withOwnWorld(current.operatorOf);
