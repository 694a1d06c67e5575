import * as current from "../../src/upgrade/state.ts";
import { withAnyEvent, withOwnWorld } from "../parameters.ts";

export * from "../../src/upgrade/state.ts";
export const evolveUpgrade = withAnyEvent(current.evolveUpgrade);
export const upgradeOf = withOwnWorld(current.upgradeOf);
