import * as current from "../../src/restoration/decide.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/restoration/decide.ts";
export const checkAll = withOwnWorld(current.checkAll);
export const decideApply = withOwnWorld(current.decideApply);
export const decideBegin = withOwnWorld(current.decideBegin);
export const decideDrop = withOwnWorld(current.decideDrop);
export const decideStage = withOwnWorld(current.decideStage);
