import * as current from "../../src/backup/staging.ts";
import { withOwnWorld } from "@aether/core/released/parameters";

export * from "../../src/backup/staging.ts";
export const restoreUnderWay = withOwnWorld(current.restoreUnderWay);
