import * as current from "@aether/core/internal/cluster/upgrade/decide";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/upgrade/decide";
export const decideComplete = withOwnWorld(current.decideComplete);
export const decideMemberUpgraded = withOwnWorld(current.decideMemberUpgraded);
export const decideStart = withOwnWorld(current.decideStart);
export const decideStop = withOwnWorld(current.decideStop);
export const unannounced = withOwnWorld(current.unannounced);
