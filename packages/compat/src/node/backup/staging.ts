import * as current from "@aether/node/internal/backup/staging";
import { withOwnWorld } from "../../core/parameters.ts";

export * from "@aether/node/internal/backup/staging";
export const restoreUnderWay = withOwnWorld(current.restoreUnderWay);
