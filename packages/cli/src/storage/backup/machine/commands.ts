/** The backups, snapshots and clones of a virtual machine, as data. */
import type { CommandSpec } from "../../../base/terminal/command.ts";
import { allOutputs, file, tableAndJson, text } from "../../../base/terminal/flags.ts";
import { backupFlag, defineBackupCommands, following, recursive } from "../command-table.ts";

const machine = { name: "workload", about: "its name, or an instance such as web.1", completion: "workload" } as const;

/** For a machine that this cluster does not have. */
export const repositoryFlags = [
  text("repository", "LOCATION", "where the backups are, if this cluster does not have the machine"),
  text("password-secret", "SECRET", "the secret with its password (default: backup/password)"),
  text("access-key-secret", "SECRET", "for S3 (default: backup/access-key)"),
  text("secret-key-secret", "SECRET", "for S3 (default: backup/secret-key)"),
  text("region", "REGION", "for S3"),
  text("ssh-key-secret", "SECRET", "for SFTP (default: backup/ssh-key)"),
  text("host-key", "KEY", "for SFTP: the server's public key"),
  text("tenant", "TENANT", "the tenant that had the machine"),
];

const verbs = defineBackupCommands({
  noun: "workload",
  argument: machine,
  load: () => import("./kind.ts"),
  help: {
    createBackup: {
      summary: "Back up all disks of a virtual machine at one moment",
      about:
        "With its definition, its UEFI variables and its TPM. The guest agent freezes the\n" +
        "file systems for that moment, and the machine runs on while the changed blocks are\n" +
        "read. [backup] in its file names the repository, a schedule and what is kept.",
      examples: [{ line: "aether workload backup create office", about: "" }],
    },
    listBackups: {
      summary: "Show the backups of a virtual machine",
      examples: [
        { line: "aether workload backup list office", about: "" },
        { line: "aether workload backup list office --repository /mnt/backups", about: "in a new cluster" },
      ],
      flags: repositoryFlags,
    },
    showBackup: {
      summary: "Show the guest's files in a backup of a virtual machine",
      about:
        "A path is the disk, the number of a partition if it has any, and the path there.\n" +
        "ext2 to ext4, NTFS, FAT and exFAT are read, without a mount. A node copies the disk\n" +
        "from the backup first, and keeps the copy for 15 minutes.",
      examples: [
        { line: "aether workload backup show office", about: "the disks of the newest backup" },
        { line: "aether workload backup show office root/1/etc", about: "a folder in the first partition" },
      ],
      args: [{ name: "path", about: "a disk, a folder or a file (default: the disks)", optional: true }],
      flags: [recursive, ...repositoryFlags],
    },
    verify: {
      summary: "Run a drill: boot a copy of a virtual machine's backup",
      about:
        "The copy has no network, and the machine is not touched. The drill passes when the\n" +
        "guest agent answers, or as drill_check and drill_console in [backup] say.\n" +
        "drill_schedule repeats it, with an alert if it fails.",
      examples: [{ line: "aether workload backup verify office", about: "the newest backup" }],
      flags: [backupFlag("workload")],
    },
    createSnapshot: {
      summary: "Keep all disks of a virtual machine as they are at one moment",
      about:
        "With its UEFI variables, its TPM and its definition; without its memory. The guest\n" +
        "agent freezes the file systems meanwhile. Without one the snapshot is crash-consistent.\n" +
        "Attached volumes are left out. Snapshots go along when the machine migrates.",
      examples: [{ line: "aether workload snapshot create office --name before-update", about: "" }],
    },
    listSnapshots: {
      summary: "Show the snapshots of a virtual machine",
      examples: [{ line: "aether workload snapshot list office", about: "" }],
      outputs: allOutputs,
    },
    removeSnapshot: {
      summary: "Delete a snapshot from all disks of a virtual machine",
      examples: [{ line: "aether workload snapshot remove office before-update", about: "" }],
    },
    restore: {
      summary: "Bring a virtual machine back from a backup or snapshot",
      about:
        "All disks are restored beside the present ones and verified. Then the machine stops,\n" +
        "and boots from them. The replaced data is kept for a day, while there is room.",
      examples: [
        { line: "aether workload restore office", about: "the newest backup, in place" },
        { line: "aether workload restore office --at '2h ago' --node a2", about: "an earlier one, on another node" },
        { line: "aether workload restore office --as office-old", about: "as a second machine" },
        { line: "aether workload restore office --path root/1/etc/hosts --to .", about: "one file" },
        { line: "aether workload restore office --snapshot before-update", about: "" },
        { line: "aether workload restore office --undo", about: "back to what was replaced" },
        { line: "aether workload restore office --repository /mnt/backups", about: "in a new cluster" },
      ],
      flags: [
        text("path", "PATH", "only this file or folder, as `aether workload backup show` names it"),
        file("to", "FILE", "where to write that, on this computer"),
        text("as", "NAME", "make a new workload, and leave the machine as it is"),
        {
          ...text("node", "NODE", "where (default: the machine's node if it answers, else the best bidder)"),
          completion: "node",
        },
        { name: "keep-definition", kind: "switch", about: "restore only the disks" },
        { name: "stopped", kind: "switch", about: "do not start a new workload" },
        ...repositoryFlags,
      ],
    },
  },
});

export const machineBackupCommands: readonly CommandSpec[] = [
  ...verbs,
  {
    path: ["workload", "template"],
    summary: "Stop a virtual machine, and keep it as a template for clones",
    about:
      "The template is a snapshot. Its clones share its blocks, so on qcow2 and zfs they are\n" +
      "made in a moment. For a new version, start the machine, change it, and run this again.",
    examples: [{ line: "aether workload template debian", about: "" }],
    args: [machine],
    flags: [text("name", "NAME", "of the snapshot (default: template-TIME)"), ...following],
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
      ...following,
    ],
    outputs: tableAndJson,
    load: () => import("./clone.ts"),
  },
];
