/** The backups and snapshots of whole applications and services, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { detach, tableAndJson, text, timeout, yes } from "../../base/terminal/flags.ts";

const target = { name: "name", about: "an application or a service", completion: "app" } as const;
const following = [detach, timeout("how long to follow it (default 24h); it goes on afterwards")];
const whichBackup = [
  text("backup", "ID", "one of `aether app backup list` (default: the newest)"),
  text("at", "TIME", "the newest backup up to this time: '2h ago'"),
];

export const backupCommands: readonly CommandSpec[] = [
  {
    path: ["app", "backup", "create"],
    summary: "Back up all volumes of an application or a service together",
    about: 'All volumes hold the same moment, unless [backup] says method = "live".\nIf one volume fails, the backup fails.',
    examples: [
      { line: "aether app backup create shop", about: "the whole application" },
      { line: "aether app backup create shop/db", about: "all instances of one service" },
    ],
    args: [target],
    flags: following,
    outputs: tableAndJson,
    load: () => import("./create.ts"),
  },
  {
    path: ["app", "backup", "list"],
    summary: "Show the backups of an application or a service",
    examples: [
      { line: "aether app backup list shop", about: "" },
      { line: "aether app backup list shop --refresh", about: "also those of another cluster" },
    ],
    args: [target],
    flags: [
      { name: "refresh", kind: "switch", about: "have the nodes read the repository" },
      timeout("how long to wait for that (default 2m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./list.ts"),
  },
  {
    path: ["app", "backup", "show"],
    summary: "Show the volumes in a backup of an application or a service",
    about: "For the files of one: aether volume backup show VOLUME --backup ID",
    examples: [{ line: "aether app backup show shop", about: "the newest whole backup" }],
    args: [target],
    flags: [...whichBackup, timeout("how long to wait for a node (default 2m)")],
    outputs: tableAndJson,
    load: () => import("./show.ts"),
  },
  {
    path: ["app", "backup", "verify"],
    summary: "Read an application's repositories back, and check them",
    examples: [{ line: "aether app backup verify shop", about: "" }],
    args: [target],
    flags: following,
    outputs: tableAndJson,
    load: () => import("./verify.ts"),
  },
  {
    path: ["app", "snapshot", "create"],
    summary: "Keep the present data of an application beside its volumes",
    about:
      "All volumes hold the same moment. It needs no repository, and is lost with a\nnode. To go back: aether app restore NAME --snapshot SNAPSHOT",
    examples: [{ line: "aether app snapshot create shop --name before-upgrade", about: "" }],
    // An argument would hide a flag of its name.
    args: [{ ...target, name: "app" }],
    flags: [text("name", "NAME", "default: the time"), ...following],
    outputs: tableAndJson,
    load: () => import("./snapshot-create.ts"),
  },
  {
    path: ["app", "snapshot", "list"],
    summary: "Show the snapshots of an application or a service",
    examples: [{ line: "aether app snapshot list shop", about: "" }],
    args: [target],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./snapshot-list.ts"),
  },
  {
    path: ["app", "snapshot", "remove"],
    summary: "Delete a snapshot from all volumes of an application",
    examples: [{ line: "aether app snapshot remove shop before-upgrade", about: "" }],
    args: [target, { name: "snapshot", about: "a name of `aether app snapshot list`" }],
    flags: [yes, ...following],
    outputs: tableAndJson,
    load: () => import("./snapshot-remove.ts"),
  },
  {
    path: ["app", "restore"],
    summary: "Restore all volumes of an application or a service",
    about:
      "The instances run until all data is ready. Then all stop, all data is swapped,\n" +
      "and all start. See docs/guides/storage/volume-restore.md.",
    examples: [
      { line: "aether app restore shop", about: "the newest whole backup; asks first" },
      { line: "aether app restore shop/db --at '2h ago'", about: "one service" },
      { line: "aether app restore shop --undo", about: "back to what was replaced" },
    ],
    args: [target],
    flags: [
      ...whichBackup,
      text("snapshot", "NAME", "go back to this snapshot instead"),
      { name: "undo", kind: "switch", about: "go back to what the last restore has replaced" },
      { name: "accept-partial", kind: "switch", about: "start the instances after a restore failed part-way" },
      yes,
      ...following,
    ],
    outputs: tableAndJson,
    load: () => import("./restore.ts"),
  },
];
