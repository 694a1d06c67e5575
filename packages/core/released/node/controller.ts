import * as current from "../../src/node/controller.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/node/controller.ts";
export const reconcile = withOwnWorld(current.reconcile);
