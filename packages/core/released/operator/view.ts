import * as current from "../../src/operator/view.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/operator/view.ts";
export const allOperators = withOwnWorld(current.allOperators);
export const operatorOf = withOwnWorld(current.operatorOf);
