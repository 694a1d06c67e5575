import * as current from "@aether/core/internal/instance/decide";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/instance/commands";
export const instanceCommands = commandsWithOwnWorld(current.instanceRules);
