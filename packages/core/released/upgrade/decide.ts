import * as current from "../../src/upgrade/decide.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/upgrade/decide.ts";
export const decideComplete = withOwnWorld(current.decideComplete);
export const decideMemberUpgraded = withOwnWorld(current.decideMemberUpgraded);
export const decideStart = withOwnWorld(current.decideStart);
export const decideStop = withOwnWorld(current.decideStop);
export const unannounced = withOwnWorld(current.unannounced);
