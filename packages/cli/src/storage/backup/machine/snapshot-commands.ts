/** `aether workload snapshot …`, `revert` and `clone`, as data. */
import type { CommandSpec } from "../../../base/terminal/command.ts";
import { allOutputs, detach, tableAndJson, text, timeout, yes } from "../../../base/terminal/flags.ts";

const machine = { name: "workload", about: "its name, or an instance such as web.1", completion: "workload" } as const;
const snapshot = { name: "snapshot", about: "a name of `aether workload snapshot list`" };
const patience = timeout("how long to follow the job (default 24h); it goes on afterwards");

export const vmSnapshotCommands: readonly CommandSpec[] = [
  {
    path: ["workload", "snapshot", "create"],
    summary: "Keep all disks of a virtual machine as they are at one moment",
    about:
      "With its UEFI variables, its TPM and its definition; without its memory. The guest\n" +
      "agent freezes the file systems meanwhile. Without one the snapshot is crash-consistent.\n" +
      "Attached volumes are left out. Snapshots go along when the machine migrates.",
    examples: [{ line: "aether workload snapshot create office --name before-update", about: "" }],
    args: [machine],
    flags: [text("name", "NAME", "default: the time"), detach, patience],
    outputs: tableAndJson,
    load: () => import("./snapshot-create.ts"),
  },
  {
    path: ["workload", "snapshot", "list"],
    summary: "Show the snapshots of a virtual machine",
    examples: [{ line: "aether workload snapshot list office", about: "" }],
    args: [machine],
    flags: [],
    outputs: allOutputs,
    load: () => import("./snapshot-list.ts"),
  },
  {
    path: ["workload", "snapshot", "remove"],
    summary: "Delete a snapshot from all disks of a virtual machine",
    examples: [{ line: "aether workload snapshot remove office before-update", about: "" }],
    args: [machine, snapshot],
    flags: [yes, detach, patience],
    outputs: tableAndJson,
    load: () => import("./remove.ts"),
  },
  {
    path: ["workload", "revert"],
    summary: "Put a virtual machine back to a snapshot",
    about:
      "All that it has written since is lost, so the command asks first. The machine\n" +
      "stops, and boots from the snapshot's disks. All snapshots stay, and so does the\ndata of attached volumes.",
    examples: [{ line: "aether workload revert office before-update", about: "" }],
    args: [machine, snapshot],
    flags: [{ name: "keep-definition", kind: "switch", about: "revert only the disks" }, yes, detach, patience],
    outputs: tableAndJson,
    load: () => import("./revert.ts"),
  },
  {
    path: ["workload", "template"],
    summary: "Stop a virtual machine, and keep it as a template for clones",
    about:
      "The template is a snapshot. Its clones share its blocks, so on qcow2 and zfs they are\n" +
      "made in a moment. For a new version, start the machine, change it, and run this again.",
    examples: [{ line: "aether workload template debian", about: "" }],
    args: [machine],
    flags: [text("name", "NAME", "of the snapshot (default: template-TIME)"), detach, patience],
    outputs: tableAndJson,
    load: () => import("./template.ts"),
  },
  {
    path: ["workload", "clone"],
    summary: "Make a new workload from a copy of a virtual machine",
    about: "The clone has its own disks, addresses, identity and TPM. It starts on the node\nof its source, which runs on.",
    examples: [
      { line: "aether workload clone office office-test", about: "from its template, or as it is now" },
      { line: "aether workload clone base shop --snapshot clean", about: "" },
    ],
    args: [machine, { name: "name", about: "of the new workload" }],
    flags: [
      text("snapshot", "NAME", "from this snapshot (default: the newest template, or a temporary one)"),
      { name: "now", kind: "switch", about: "copy the machine as it is now, also if it has a template" },
      { name: "full", kind: "switch", about: "copy all data, and share no blocks with the source" },
      { name: "keep-tpm", kind: "switch", about: "copy the TPM, so that both machines have its secrets" },
      { name: "stopped", kind: "switch", about: "do not start it" },
      detach,
      patience,
    ],
    outputs: tableAndJson,
    load: () => import("./clone.ts"),
  },
];
