import * as current from "@aether/core/internal/cluster/member/decide";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/member/decide";
export const atRisk = withOwnWorld(current.atRisk);
export const decideAdmit = withOwnWorld(current.decideAdmit);
export const decideCompleteDrain = withOwnWorld(current.decideCompleteDrain);
export const decideContact = withOwnWorld(current.decideContact);
export const decideDrain = withOwnWorld(current.decideDrain);
export const decideForget = withOwnWorld(current.decideForget);
export const decideJoin = withOwnWorld(current.decideJoin);
export const decideMove = withOwnWorld(current.decideMove);
export const decideRecordLeft = withOwnWorld(current.decideRecordLeft);
export const decideRejoin = withOwnWorld(current.decideRejoin);
export const decideShutDown = withOwnWorld(current.decideShutDown);
export const decideUndrain = withOwnWorld(current.decideUndrain);
