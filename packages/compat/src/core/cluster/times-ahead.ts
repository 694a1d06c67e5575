import * as current from "@aether/core/internal/cluster/cluster/times-ahead";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/cluster/times-ahead";
export const decideTimesAhead = withOwnWorld(current.decideTimesAhead);
