import * as current from "@aether/core/internal/node/controller";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/node/controller";
export const reconcile = withOwnWorld(current.reconcile);
