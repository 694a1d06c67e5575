import * as current from "@aether/core/internal/operator/decide";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/operator/commands";
export const operatorCommands = commandsWithOwnWorld(current.operatorRules);
