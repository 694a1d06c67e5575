import * as current from "@aether/core/internal/cluster/cluster/decide";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/cluster/feature-level";
export const decideRaise = withOwnWorld(current.decideRaise);
