/** The commands of snapshots and backups, as data. */
import type { CommandSpec, Flag } from "../../base/terminal/command.ts";
import { allOutputs, detach, tableAndJson, text, timeout, yes } from "../../base/terminal/flags.ts";

export const volumeArgument = { name: "volume", about: "an id of `aether volume list`", completion: "volume" } as const;
const following = [detach, timeout("how long to follow the job (default 24h); it goes on afterwards")];
const from: Flag = {
  ...text("from-volume", "VOLUME", "the backups of this volume instead"),
  completion: "volume",
  // A repository holds ids, also of volumes that this cluster never had. So only a full name is looked up.
  names: [{ kinds: ["volume"], within: /^.+\/.+$/g }],
};

const whichBackup = [
  text("backup", "ID", "one of `aether volume backup list` (default: the newest)"),
  text("at", "TIME", "the newest backup up to this time: '2026-11-21 12:00', '2h ago'"),
];

export const volumeBackupCommands: readonly CommandSpec[] = [
  {
    path: ["volume", "snapshot", "create"],
    summary: "Keep a volume's present content beside it",
    about: "A folder is copied while its instance is frozen. The hooks of [backup] run before and after.",
    examples: [{ line: "aether volume snapshot create db.0.data --name before-upgrade", about: "" }],
    args: [volumeArgument],
    flags: [text("name", "NAME", "default: the time"), ...following],
    outputs: tableAndJson,
    load: () => import("./snapshot.ts"),
  },
  {
    path: ["volume", "snapshot", "list"],
    summary: "Show a volume's snapshots",
    examples: [{ line: "aether volume snapshot list db.0.data", about: "" }],
    args: [volumeArgument],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./snapshot-list.ts"),
  },
  {
    path: ["volume", "snapshot", "remove"],
    summary: "Delete a snapshot of a volume",
    examples: [{ line: "aether volume snapshot remove db.0.data before-upgrade", about: "" }],
    args: [volumeArgument, { name: "snapshot", about: "a name of `aether volume snapshot list`" }],
    flags: [yes, ...following],
    outputs: tableAndJson,
    load: () => import("./snapshot-remove.ts"),
  },
  {
    path: ["volume", "backup", "create"],
    summary: "Back a volume up to its repository now",
    about: "[backup] in the workload's file names the repository. A job that verifies it and removes old backups follows.",
    examples: [{ line: "aether volume backup create db.0.data", about: "" }],
    args: [volumeArgument],
    flags: following,
    outputs: tableAndJson,
    load: () => import("./create.ts"),
  },
  {
    path: ["volume", "backup", "list"],
    summary: "Show a volume's backups and snapshots",
    examples: [
      { line: "aether volume backup list db.0.data", about: "" },
      { line: "aether volume backup list db.0.data --refresh", about: "also those that another cluster has made" },
    ],
    args: [volumeArgument],
    flags: [
      { name: "refresh", kind: "switch", about: "have a node read the repository" },
      from,
      timeout("how long to wait for that (default 2m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./list.ts"),
  },
  {
    path: ["volume", "backup", "show"],
    summary: "Show the files in a backup",
    about: "Paths begin at the top of the volume. Odd bytes are written as \\n or \\xff,\nand you can type them so.",
    examples: [
      { line: "aether volume backup show web.0.data", about: "the top of the newest backup" },
      { line: "aether volume backup show web.0.data uploads -r", about: "all that is below a folder" },
    ],
    args: [volumeArgument, { name: "path", about: "a folder or a file (default: the top)", optional: true }],
    flags: [
      { name: "recursive", short: "r", kind: "switch", about: "also what the folders hold" },
      ...whichBackup,
      from,
      timeout("how long to wait for a node (default 24h)"),
    ],
    outputs: tableAndJson,
    load: () => import("./files.ts"),
  },
  {
    path: ["volume", "backup", "verify"],
    summary: "Read a volume's whole repository back, and check it",
    examples: [{ line: "aether volume backup verify db.0.data", about: "" }],
    args: [volumeArgument],
    flags: following,
    outputs: tableAndJson,
    load: () => import("./verify.ts"),
  },
  {
    path: ["volume", "restore"],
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
    args: [volumeArgument],
    flags: [
      ...whichBackup,
      { ...text("path", "PATH", "only these files or folders, and a database's journals"), many: true },
      { ...text("to", "FILE", "write it to this computer instead"), completion: "file" },
      text("snapshot", "NAME", "go back to this snapshot instead"),
      text("aside", "ID", "go back to this data that a node has set aside"),
      { name: "undo", kind: "switch", about: "go back to the data that the last restore has replaced" },
      from,
      { ...text("node", "NODE", "where (default: the volume's node if it answers, else the best bidder)"), completion: "node" },
      yes,
      ...following,
    ],
    outputs: tableAndJson,
    load: () => import("./restore.ts"),
  },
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
