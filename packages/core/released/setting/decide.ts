import * as current from "../../src/setting/decide.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/setting/decide.ts";
export const checkThreshold = withOwnWorld(current.checkThreshold);
export const decideRemove = withOwnWorld(current.decideRemove);
export const decideSet = withOwnWorld(current.decideSet);
export const effectiveThreshold = withOwnWorld(current.effectiveThreshold);
