import * as current from "@aether/core/internal/cluster/cluster/state";
import { withAnyEvent, withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/cluster/state";
export const evolveCluster = withAnyEvent(current.evolveCluster);
export const theCluster = withOwnWorld(current.theCluster);
