import * as current from "../../src/cluster/times-ahead.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/cluster/times-ahead.ts";
export const decideTimesAhead = withOwnWorld(current.decideTimesAhead);
