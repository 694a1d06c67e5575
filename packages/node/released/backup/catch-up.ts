import * as current from "../../src/backup/catch-up.ts";
import { classWithOwnWorld } from "@aether/core/released/parameters";

export * from "../../src/backup/catch-up.ts";
export const CatchUp = classWithOwnWorld(current.CatchUp);
export type CatchUp = current.CatchUp;
