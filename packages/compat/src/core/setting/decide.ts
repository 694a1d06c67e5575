import * as current from "@aether/core/internal/cluster/setting/decide";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/setting/decide";
export const checkThreshold = withOwnWorld(current.checkThreshold);
export const decideRemove = withOwnWorld(current.decideRemove);
export const decideSet = withOwnWorld(current.decideSet);
export const effectiveThreshold = withOwnWorld(current.effectiveThreshold);
