import * as current from "@aether/core/internal/identity/operator/decide";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/identity/operator/decide";
export const decideAdd = withOwnWorld(current.decideAdd);
export const decideRecord = withOwnWorld(current.decideRecord);
export const decideRevoke = withOwnWorld(current.decideRevoke);
