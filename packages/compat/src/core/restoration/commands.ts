import * as current from "@aether/core/internal/cluster/restoration/decide";
import { givingCommands } from "../parameters.ts";

export * from "@aether/core/internal/cluster/restoration/commands";
export const restorationCommands = givingCommands(current.restorationRules);
export const restorationPartCommands = givingCommands(current.restorationPartRules);
