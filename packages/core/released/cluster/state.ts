import * as current from "../../src/cluster/state.ts";
import { withAnyEvent, withOwnWorld } from "../parameters.ts";

export * from "../../src/cluster/state.ts";
export const evolveCluster = withAnyEvent(current.evolveCluster);
export const theCluster = withOwnWorld(current.theCluster);
