/** The budget for disruptions came with level 6. Older members cannot read its events, so their upgrade relies on the quorum rule alone. */
import { featureLevelOf } from "../cluster/cluster/state.ts";
import type { World } from "../kernel/world.ts";

export const hasBudget = (world: World): boolean => featureLevelOf(world) >= 6;
