import * as current from "@aether/core/internal/cluster/cluster/access";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/cluster/access";
export const allOperators = withOwnWorld(current.allOperators);
export const operatorOf = withOwnWorld(current.operatorOf);
