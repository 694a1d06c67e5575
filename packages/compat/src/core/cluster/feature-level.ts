import * as current from "@aether/core/internal/cluster-rules/decide";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/feature-level";
export const decideRaise = withOwnWorld(current.decideRaise);
