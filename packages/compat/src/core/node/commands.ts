import * as current from "@aether/core/internal/node/decide";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/node/commands";
export const nodeCommands = commandsWithOwnWorld(current.nodeRules);
