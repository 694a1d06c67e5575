export * from "../../src/server/backup-handlers.ts";
export { backupsGroup } from "../api-layers.ts";
