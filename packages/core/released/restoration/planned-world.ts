import * as current from "../../src/restoration/planned-world.ts";
import { classWithOwnWorld } from "../parameters.ts";

export * from "../../src/restoration/planned-world.ts";
export const PlannedWorld = classWithOwnWorld(current.PlannedWorld);
export type PlannedWorld = current.PlannedWorld;
