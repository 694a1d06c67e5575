/** The backups, snapshots and jobs of one volume, as data. */
import type { CommandSpec, Flag } from "../../base/terminal/command.ts";
import { allOutputs, file, tableAndJson, text, texts } from "../../base/terminal/flags.ts";
import { defineBackupCommands, following, recursive } from "./command-table.ts";

export const volumeArgument = { name: "volume", about: "an id of `aether volume list`", completion: "volume" } as const;
const from: Flag = {
  ...text("from-volume", "VOLUME", "the backups of this volume instead"),
  completion: "volume",
  // A repository holds ids, also of volumes that this cluster never had. So only a full name is looked up.
  names: [{ kinds: ["volume"], within: /^.+\/.+$/g }],
};

const verbs = defineBackupCommands({
  noun: "volume",
  argument: volumeArgument,
  load: () => import("./volume.ts"),
  help: {
    createBackup: {
      summary: "Back a volume up to its repository now",
      about: "[backup] in the workload's file names the repository. A job that verifies it and removes old backups follows.",
      examples: [{ line: "aether volume backup create db.0.data", about: "" }],
    },
    listBackups: {
      summary: "Show a volume's backups and snapshots",
      examples: [
        { line: "aether volume backup list db.0.data", about: "" },
        { line: "aether volume backup list db.0.data --refresh", about: "also those that another cluster has made" },
      ],
      flags: [from, { name: "forget-missing", kind: "switch", about: "if the repository is gone, forget its backups" }],
    },
    showBackup: {
      summary: "Show the files in a backup",
      about: "Paths begin at the top of the volume. Odd bytes are written as \\n or \\xff,\nand you can type them so.",
      examples: [
        { line: "aether volume backup show web.0.data", about: "the top of the newest backup" },
        { line: "aether volume backup show web.0.data uploads -r", about: "all that is below a folder" },
      ],
      args: [{ name: "path", about: "a folder or a file (default: the top)", optional: true }],
      flags: [recursive, from],
    },
    verify: {
      summary: "Read a volume's whole repository back, and check it",
      examples: [{ line: "aether volume backup verify db.0.data", about: "" }],
    },
    createSnapshot: {
      summary: "Keep a volume's present content beside it",
      about:
        "A folder is copied while its instance runs, which is frozen only for the last changes. The hooks of [backup] run before and after.",
      examples: [{ line: "aether volume snapshot create db.0.data --name before-upgrade", about: "" }],
    },
    listSnapshots: {
      summary: "Show a volume's snapshots",
      examples: [{ line: "aether volume snapshot list db.0.data", about: "" }],
    },
    removeSnapshot: {
      summary: "Delete a snapshot of a volume",
      examples: [{ line: "aether volume snapshot remove db.0.data before-upgrade", about: "" }],
    },
    restore: {
      summary: "Replace a volume's data with a backup or snapshot",
      about:
        "The backup is restored beside the data and verified. Then the instance is drained and stopped, the data is swapped, and it " +
        "starts again. The replaced data is kept for a day, while there is room.",
      examples: [
        { line: "aether volume restore db.0.data", about: "the newest backup" },
        { line: "aether volume restore db.0.data --at '2h ago' --node a2", about: "an earlier one, on another node" },
        { line: "aether volume restore test.0.data --from-volume db.0.data", about: "into another workload" },
        { line: "aether volume restore web.0.data --path uploads --path app.db", about: "a folder and a file" },
        { line: "aether volume restore web.0.data --path a.jpg --to .", about: "one file, to this computer" },
        { line: "aether volume restore db.0.data --snapshot before-upgrade", about: "" },
        { line: "aether volume restore db.0.data --undo", about: "back to the data that the last restore replaced" },
      ],
      flags: [
        texts("path", "PATH", "only these files or folders, and a database's journals"),
        file("to", "FILE", "write it to this computer instead"),
        text("aside", "ID", "go back to this data that a node has set aside"),
        from,
        { ...text("node", "NODE", "where (default: the volume's node if it answers, else the best bidder)"), completion: "node" },
      ],
    },
  },
});

export const volumeBackupCommands: readonly CommandSpec[] = [
  ...verbs,
  {
    path: ["volume", "job", "list"],
    summary: "Show the snapshots, backups and restores under way, and the last ones",
    examples: [{ line: "aether volume job list db", about: "those of one workload" }],
    args: [
      {
        name: "volume",
        about: "only those of this volume or workload",
        optional: true,
        completion: "volume",
        names: [{ kinds: ["volume", "workload"] }],
      },
    ],
    flags: [],
    outputs: allOutputs,
    load: () => import("./job-list.ts"),
  },
  {
    path: ["volume", "job", "cancel"],
    summary: "Cancel a job on a volume",
    about: "A restore can be cancelled until its data is being swapped in.",
    examples: [{ line: "aether volume job cancel db.0.data.5f3a9c1e", about: "" }],
    args: [{ name: "job", about: "an id of `aether volume job list`", names: [{ kinds: ["volume"] }] }],
    flags: following,
    outputs: tableAndJson,
    load: () => import("./job-cancel.ts"),
  },
];
