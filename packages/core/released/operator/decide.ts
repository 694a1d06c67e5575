import * as current from "../../src/operator/decide.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/operator/decide.ts";
export const decideAdd = withOwnWorld(current.decideAdd);
export const decideRecord = withOwnWorld(current.decideRecord);
export const decideRevoke = withOwnWorld(current.decideRevoke);
