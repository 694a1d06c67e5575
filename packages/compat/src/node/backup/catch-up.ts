import * as current from "@aether/node/internal/cluster/backup/catch-up";
import { classWithOwnWorld } from "../../core/parameters.ts";

export * from "@aether/node/internal/cluster/backup/catch-up";
export const CatchUp = classWithOwnWorld(current.CatchUp);
export type CatchUp = current.CatchUp;
