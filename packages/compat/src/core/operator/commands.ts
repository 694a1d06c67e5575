import * as current from "@aether/core/internal/identity/operator/decide";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/identity/operator/commands";
export const operatorCommands = commandsWithOwnWorld(current.operatorRules);
