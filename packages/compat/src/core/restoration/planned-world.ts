import * as current from "@aether/core/internal/cluster/restoration/planned-world";
import { classWithOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/restoration/planned-world";
export const PlannedWorld = classWithOwnWorld(current.PlannedWorld);
export type PlannedWorld = current.PlannedWorld;
