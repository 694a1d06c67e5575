import * as current from "../../src/cluster-rules/recover.ts";
import { withOwnWorld } from "../parameters.ts";

export type { Recovering } from "../../src/cluster-rules/recover.ts";
export const decideRecover = withOwnWorld(current.decideRecover);
export const freshMember = withOwnWorld(current.freshMember);
