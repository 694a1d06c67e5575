import * as current from "@aether/core/internal/cluster/restoration/decide";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/restoration/decide";
export const checkAll = withOwnWorld(current.checkAll);
export const decideApply = withOwnWorld(current.decideApply);
export const decideBegin = withOwnWorld(current.decideBegin);
export const decideDrop = withOwnWorld(current.decideDrop);
export const decideStage = withOwnWorld(current.decideStage);
