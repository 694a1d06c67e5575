import * as current from "@aether/core/internal/cluster/setting/decide";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/setting/commands";
export const settingCommands = commandsWithOwnWorld(current.settingRules);
