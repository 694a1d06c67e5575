import * as current from "@aether/node/internal/cluster/member/feature-levels";
import { withOwnWorld } from "../../core/parameters.ts";

export * from "@aether/node/internal/cluster/member/feature-levels";
export type { FeatureLevelStatus as LevelNotes } from "@aether/node/internal/cluster/member/feature-levels";
export const settledLevel = withOwnWorld(current.settledFeatureLevel);
