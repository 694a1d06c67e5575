import * as current from "@aether/core/internal/cluster/cloud-instance/decide";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/cloud-instance/decide";
export const decideAdopt = withOwnWorld(current.decideAdopt);
export const decideGone = withOwnWorld(current.decideGone);
export const decideRecord = withOwnWorld(current.decideRecord);
export const decideRefuse = withOwnWorld(current.decideRefuse);
export const decideRemove = withOwnWorld(current.decideRemove);
export const decideRetry = withOwnWorld(current.decideRetry);
export const decideStop = withOwnWorld(current.decideStop);
export const decideStopped = withOwnWorld(current.decideStopped);
export const decideWant = withOwnWorld(current.decideWant);
