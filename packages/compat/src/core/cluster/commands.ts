import * as current from "@aether/core/internal/cluster/cluster/decide";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/cluster/commands";
export const clusterCommands = commandsWithOwnWorld(current.clusterRules);
