/** `aether volume …`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, confirmVolume, detach, tableAndJson, timeout, yes } from "../../base/terminal/flags.ts";
import { volumeArgument, volumeBackupCommands } from "../backup/volume-commands.ts";
import { standaloneVolumeCommands } from "./standalone-commands.ts";

export const volumeCommands: readonly CommandSpec[] = [
  {
    path: ["volume", "list"],
    summary: "Show the volumes and their nodes",
    examples: [{ line: "aether volume list web", about: "those of one workload" }],
    args: [{ name: "workload", about: "only its volumes", optional: true, completion: "workload" }],
    flags: [],
    outputs: allOutputs,
    load: () => import("./list.ts"),
  },
  {
    path: ["volume", "show"],
    summary: "Show a volume, its replica, its last backup and what may be lost",
    examples: [{ line: "aether volume show db.0.data", about: "" }],
    args: [volumeArgument],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./show.ts"),
  },
  ...standaloneVolumeCommands,
  ...volumeBackupCommands,
  {
    path: ["volume", "migrate"],
    summary: "Move a volume to another node or driver",
    about:
      "Most is copied while its instance runs, which then stops for the rest. A virtual\n" +
      "machine runs on. Both sides compute checksums, and the source keeps its copy for\n" +
      "a day. To call it off before the switch: aether operation cancel ID.",
    examples: [
      { line: "aether volume migrate db.0.data --to a2", about: "the instance follows it" },
      { line: "aether volume migrate db.0.data --driver zfs", about: "on the same node" },
      { line: "aether volume migrate db.0.data --driver cloud", about: "onto a disk of the vendor, which outlives the machine" },
      { line: "aether volume migrate db.0.data --dry-run", about: "what a move to any node would do" },
    ],
    args: [volumeArgument],
    flags: [
      {
        name: "to",
        kind: "text",
        placeholder: "NODE",
        about: "to this node (the best; with --driver its own)",
        completion: "node",
      },
      { name: "driver", kind: "text", placeholder: "NAME", about: "to cloud, folder, qcow2, zfs, lvm, drbd, shared or nfs" },
      { name: "location", kind: "text", placeholder: "PLACE", about: "a folder's disk, or SERVER:/EXPORT" },
      { name: "options", kind: "text", placeholder: "TEXT", about: "of the NFS mount" },
      { name: "cold", kind: "switch", about: "stop the instance before anything is copied" },
      { name: "bandwidth", kind: "text", placeholder: "SIZE", about: "the most to send each second (no cap)" },
      { name: "keep-source", kind: "text", placeholder: "TIME", about: "after the verification, 0s to 30d (24h)" },
      { name: "dry-run", kind: "switch", about: "say what would be done, and change nothing" },
      yes,
      detach,
      timeout("how long to wait until its application serves again (5m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./migrate.ts"),
  },
  {
    path: ["volume", "promote"],
    summary: "Go on with a database's standby, or with the replica of a fenced node's volume",
    about:
      "It states what is lost, and asks. If the old node returns, it sets its data aside. A database that runs switches over, and loses nothing.",
    examples: [{ line: "aether volume promote db.0.data", about: "" }],
    args: [volumeArgument],
    flags: [yes, detach, timeout("how long to wait for the replica (default 30m)")],
    outputs: tableAndJson,
    load: () => import("./promote.ts"),
  },
  {
    path: ["volume", "choose"],
    summary: "Say which node has a volume's data, after a recovery or a split brain",
    about:
      "The instance waits for this when another node says that it took the volume over later. " +
      "Of a DRBD volume, the chosen copy becomes the primary, even if it is behind. Nothing is deleted.",
    examples: [{ line: "aether volume choose db.0.data a2", about: "" }],
    args: [volumeArgument, { name: "node", about: "one of the two that `aether volume show` names" }],
    flags: [yes],
    outputs: tableAndJson,
    load: () => import("./choose.ts"),
  },
  {
    path: ["volume", "resync"],
    summary: "Discard a DRBD copy that has diverged, and fill it again from the primary",
    about: "This ends a split brain. To keep the other side's data instead, first: aether volume choose VOLUME NODE.",
    examples: [{ line: "aether volume resync db.0.data a2", about: "what only a2 has is lost" }],
    args: [volumeArgument, { name: "node", about: "whose copy is overwritten", completion: "node" }],
    flags: [yes],
    outputs: tableAndJson,
    load: () => import("./resync.ts"),
  },
  {
    path: ["volume", "remove"],
    summary: "Delete a volume and its data",
    about:
      "It must be detached, or its instance stopped. That gets an empty volume when it starts again. Its snapshots go with it, and its backups stay.",
    examples: [
      { line: "aether volume remove web.0.data", about: "" },
      { line: "aether volume remove web.0.data --snapshot before-upgrade", about: "only that snapshot" },
    ],
    args: [volumeArgument],
    flags: [
      { name: "snapshot", kind: "text", placeholder: "NAME", about: "delete only this snapshot" },
      { name: "copy", kind: "text", placeholder: "NODE", about: "delete only this node's DRBD copy", completion: "node" },
      { name: "kept-copy", kind: "switch", about: "delete only the copy that a migration has left" },
      { ...confirmVolume, about: "with --kept-copy: give up this volume's copy too" },
      yes,
      detach,
      timeout("how long to wait for its node (default 2m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./remove.ts"),
  },
];
