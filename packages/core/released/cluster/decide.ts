import * as current from "../../src/cluster-rules/decide.ts";
import { withOwnWorld } from "../parameters.ts";

export { type FirstMember, type ScaleAnswer, nodesMax } from "../../src/cluster-rules/decide.ts";
export { featureLevel } from "../../src/cluster/feature-level.ts";
export const decideCheckpoint = withOwnWorld(current.decideCheckpoint);
export const decideInitialise = withOwnWorld(current.decideInitialise);
export const decideLeader = withOwnWorld(current.decideLeader);
export const decideReady = withOwnWorld(current.decideReady);
export const decideRefusals = withOwnWorld(current.decideRefusals);
export const decideScale = withOwnWorld(current.decideScale);
