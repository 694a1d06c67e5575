import * as current from "@aether/node/internal/cluster/backup/staging";
import { withOwnWorld } from "../../core/parameters.ts";

export * from "@aether/node/internal/cluster/backup/staging";
export const restoreUnderWay = withOwnWorld(current.restoreUnderWay);
