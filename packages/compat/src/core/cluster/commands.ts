import * as current from "@aether/core/internal/cluster-rules/decide";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/commands";
export const clusterCommands = commandsWithOwnWorld(current.clusterRules);
