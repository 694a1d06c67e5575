import * as current from "@aether/core/internal/cluster/member/controller";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/member/controller";
export const reconcile = withOwnWorld(current.reconcile);
