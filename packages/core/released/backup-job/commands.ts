export * from "../../src/backup-job/commands.ts";
export { backupRules as backupCommands } from "../../src/backup-job/decide.ts";
