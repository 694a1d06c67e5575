import * as current from "@aether/core/internal/cluster/cluster/decide";
import { withOwnWorld } from "../parameters.ts";

export { type FirstMember, type ScaleAnswer, nodesMax } from "@aether/core/internal/cluster/cluster/decide";
export { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
export const decideCheckpoint = withOwnWorld(current.decideCheckpoint);
export const decideInitialise = withOwnWorld(current.decideInitialise);
export const decideLeader = withOwnWorld(current.decideLeader);
export const decideReady = withOwnWorld(current.decideReady);
export const decideRefusals = withOwnWorld(current.decideRefusals);
export const decideScale = withOwnWorld(current.decideScale);
