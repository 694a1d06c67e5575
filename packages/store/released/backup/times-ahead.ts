import * as current from "../../src/backup/times-ahead.ts";
import { withOwnWorld } from "@aether/core/released/parameters";

export * from "../../src/backup/times-ahead.ts";
export const stretchAt = withOwnWorld(current.stretchAt);
