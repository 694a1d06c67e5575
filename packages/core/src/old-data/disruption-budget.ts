/** The budget for disruptions came with level 6. The upgrade of an older cluster relies on the quorum rule alone: its members cannot read the events. */
import { featureLevelOf } from "../cluster/cluster/state.ts";
import type { World } from "../kernel/world.ts";

export const hasBudget = (world: World): boolean => featureLevelOf(world) >= 6;
