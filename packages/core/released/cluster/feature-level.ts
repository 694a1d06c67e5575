import * as current from "../../src/cluster-rules/decide.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/cluster/feature-level.ts";
export const decideRaise = withOwnWorld(current.decideRaise);
