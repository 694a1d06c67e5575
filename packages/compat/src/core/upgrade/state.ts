import * as current from "@aether/core/internal/cluster/upgrade/state";
import { withAnyEvent, withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/upgrade/state";
export const evolveUpgrade = withAnyEvent(current.evolveUpgrade);
export const upgradeOf = withOwnWorld(current.upgradeOf);
