import * as current from "@aether/node/internal/backup/copies";
import { withOwnWorld } from "../../core/parameters.ts";

export * from "@aether/node/internal/backup/copies";
export const holdersOf = withOwnWorld(current.holdersOf);
