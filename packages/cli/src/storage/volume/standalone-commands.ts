/** The commands of volumes without a workload, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { detach, tableAndJson, text, timeout } from "../../base/terminal/flags.ts";
import { volumeArgument } from "../backup/volume-commands.ts";

const volume = { ...volumeArgument, about: "a volume of `aether volume create`" };

export const standaloneVolumeCommands: readonly CommandSpec[] = [
  {
    path: ["volume", "create"],
    summary: "Make a volume that belongs to no workload",
    about: "Attach it to a virtual machine, or name it in a workload file. It stays until `aether volume remove`.",
    examples: [
      { line: "aether volume create scratch --size 10GiB", about: "on the node of its first user" },
      { line: "aether volume create archive --size 1TiB --driver zfs --node a1", about: "reserves the room now" },
      { line: "aether volume create copy --size 10GiB --snapshot scratch@before", about: "with the data of a snapshot" },
    ],
    args: [{ name: "name", about: "lower-case letters, digits and hyphens" }],
    flags: [
      text("size", "SIZE", "such as 10GiB; required"),
      text("driver", "DRIVER", "folder (default), qcow2, zfs, lvm, shared or nfs"),
      { ...text("node", "NODE", "where it is kept (default: the node of its first user)"), completion: "node" },
      text("location", "PLACE", "for folder and qcow2, a folder of the node; for nfs, SERVER:/EXPORT"),
      text("options", "OPTIONS", "for nfs: mount options"),
      text("snapshot", "VOLUME@NAME", "copy this snapshot of a standalone volume, on its storage and node"),
      text("tenant", "TENANT", "whose it is"),
      detach,
      timeout("how long to wait for its node (default 30s), or for the copy (default 1h)"),
    ],
    outputs: tableAndJson,
    load: () => import("./create.ts"),
  },
  {
    path: ["volume", "grow"],
    summary: "Make a standalone volume larger, also while it is attached",
    about: "A running guest sees the new size at once. Growing the file system on the disk is up to the guest.",
    examples: [{ line: "aether volume grow scratch --size 20GiB", about: "" }],
    args: [volume],
    flags: [text("size", "SIZE", "the new size; required"), detach, timeout("how long to wait for the room (default 2m)")],
    outputs: tableAndJson,
    load: () => import("./grow.ts"),
  },
  {
    path: ["volume", "attach"],
    summary: "Plug a volume into a virtual machine, without a restart",
    about:
      "The guest gets an unformatted virtio disk, and finds it by its serial. The machine keeps it through restarts and migrations.",
    examples: [
      { line: "aether volume attach scratch db", about: "" },
      { line: "aether volume attach scratch workers.2", about: "one of several instances" },
    ],
    args: [volume, { name: "instance", about: "a workload with one instance, or WORKLOAD.SLOT", completion: "workload" }],
    flags: [detach, timeout("how long to wait for the machine (default 2m)")],
    outputs: tableAndJson,
    load: () => import("./attach.ts"),
  },
  {
    path: ["volume", "detach"],
    summary: "Take a volume out of its virtual machine",
    about: "It waits until the guest has unmounted and released the disk. To take that back, attach the volume again.",
    examples: [
      { line: "aether volume detach scratch", about: "" },
      { line: "aether volume detach scratch --force", about: "although it is mounted" },
    ],
    args: [volume],
    flags: [
      { name: "force", kind: "switch", about: "do not wait for the guest to unmount it; writes may be lost" },
      detach,
      timeout("how long to wait for the guest (default 2m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./detach.ts"),
  },
];
