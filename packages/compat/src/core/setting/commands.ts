import * as current from "@aether/core/internal/setting/decide";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/setting/commands";
export const settingCommands = commandsWithOwnWorld(current.settingRules);
