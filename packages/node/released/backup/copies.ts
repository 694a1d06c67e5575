import * as current from "../../src/backup/copies.ts";
import { withOwnWorld } from "@aether/core/released/parameters";

export * from "../../src/backup/copies.ts";
export const holdersOf = withOwnWorld(current.holdersOf);
