import * as current from "@aether/node/internal/cluster/backup/copies";
import { withOwnWorld } from "../../core/parameters.ts";

export * from "@aether/node/internal/cluster/backup/copies";
export const holdersOf = withOwnWorld(current.findHolders);
