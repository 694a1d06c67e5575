/** The backups and snapshots of whole applications and services, as data. */
import { defineBackupCommands } from "../../storage/backup/command-table.ts";
import { copyFlags } from "./copy-flags.ts";

export const backupCommands = defineBackupCommands({
  noun: "app",
  argument: { name: "name", about: "an application or a service", completion: "app" },
  load: () => import("./kind.ts"),
  help: {
    createBackup: {
      summary: "Back up all volumes of an application or a service together",
      about: 'All volumes hold the same moment, unless [backup] says method = "live".\nIf one volume fails, the backup fails.',
      examples: [
        { line: "aether app backup create shop", about: "the whole application" },
        { line: "aether app backup create shop/db", about: "all instances of one service" },
      ],
    },
    listBackups: {
      summary: "Show the backups of an application or a service",
      examples: [
        { line: "aether app backup list shop", about: "" },
        { line: "aether app backup list shop --refresh", about: "also those of another cluster" },
      ],
    },
    showBackup: {
      summary: "Show the volumes in a backup of an application or a service",
      about: "For the files of one: aether volume backup show VOLUME --backup ID",
      examples: [{ line: "aether app backup show shop", about: "the newest whole backup" }],
    },
    verify: {
      summary: "Read an application's repositories back, and check them",
      examples: [{ line: "aether app backup verify shop", about: "" }],
    },
    createSnapshot: {
      summary: "Keep the present data of an application beside its volumes",
      about:
        "All volumes hold the same moment. It needs no repository, and is lost with a\nnode. To go back: aether app restore NAME --snapshot SNAPSHOT",
      examples: [{ line: "aether app snapshot create shop --name before-upgrade", about: "" }],
    },
    listSnapshots: {
      summary: "Show the snapshots of an application or a service",
      examples: [{ line: "aether app snapshot list shop", about: "" }],
    },
    removeSnapshot: {
      summary: "Delete a snapshot from all volumes of an application",
      examples: [{ line: "aether app snapshot remove shop before-upgrade", about: "" }],
    },
    restore: {
      summary: "Restore all volumes of an application or a service",
      about:
        "The instances run until all data is ready. Then all stop, all data is swapped,\n" +
        "and all start. See docs/guides/storage/volume-restore.md.",
      examples: [
        { line: "aether app restore shop", about: "the newest whole backup; asks first" },
        { line: "aether app restore shop --at '90s ago'", about: "its database to that second" },
        { line: "aether app restore shop/db --at '2h ago'", about: "one service" },
        { line: "aether app restore shop --undo", about: "back to what was replaced" },
        { line: "aether app restore shop --as shop-copy", about: "a copy beside production" },
      ],
      flags: [
        { name: "accept-partial", kind: "switch", about: "start the instances after a restore failed part-way" },
        ...copyFlags,
        { name: "dry-run", kind: "switch", about: "show the plan, and change nothing" },
      ],
    },
  },
});
