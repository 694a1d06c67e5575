import * as current from "../../src/backup-job/decide.ts";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "../../src/backup-job/commands.ts";
export const backupCommands = commandsWithOwnWorld(current.backupRules);
