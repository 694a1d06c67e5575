import * as current from "@aether/core/internal/cluster/backup-job/decide";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/backup-job/commands";
export const backupCommands = commandsWithOwnWorld(current.backupRules);
