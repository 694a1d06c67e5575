import type { Domain } from "../base/terminal/command.ts";
import { machineBackupCommands } from "./backup/machine/commands.ts";
import { databaseCommands } from "./database/commands.ts";
import { volumeCommands } from "./volume/commands.ts";

export const storage: Domain = {
  heading: "Storage",
  groups: [
    { path: ["volume"], summary: "Data that outlives instances" },
    { path: ["volume", "backup"], summary: "Copies of a volume in a repository" },
    { path: ["volume", "snapshot"], summary: "Earlier contents of a volume, kept beside it" },
    { path: ["volume", "job"], summary: "Snapshots, backups and restores under way" },
    { path: ["database"], summary: "PostgreSQL, MariaDB and MySQL in volumes" },
    { path: ["workload", "backup"], summary: "Backups of whole virtual machines" },
    { path: ["workload", "snapshot"], summary: "Snapshots of whole virtual machines" },
  ],
  commands: [...volumeCommands, ...machineBackupCommands, ...databaseCommands],
  completion: { kinds: ["volume"], load: () => import("./completion.ts") },
};
