import * as current from "@aether/node/internal/backup/catch-up";
import { classWithOwnWorld } from "../../core/parameters.ts";

export * from "@aether/node/internal/backup/catch-up";
export const CatchUp = classWithOwnWorld(current.CatchUp);
export type CatchUp = current.CatchUp;
