/** `aether workload backup …` and `restore`, as data. */
import type { CommandSpec } from "../../../base/terminal/command.ts";
import { detach, tableAndJson, text, timeout, yes } from "../../../base/terminal/flags.ts";

const machine = { name: "workload", about: "its name, or an instance such as web.1", completion: "workload" } as const;
const patience = timeout("how long to follow the job (default 24h); it goes on afterwards");
const backupFlag = text("backup", "ID", "one of `aether workload backup list` (default: the newest)");
const atFlag = text("at", "TIME", "the newest backup up to this time: '2026-11-21 12:00', '2h ago'");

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

export const vmBackupCommands: readonly CommandSpec[] = [
  {
    path: ["workload", "backup", "create"],
    summary: "Back up all disks of a virtual machine at one moment",
    about:
      "With its definition, its UEFI variables and its TPM. The guest agent freezes the\n" +
      "file systems for that moment, and the machine runs on while the changed blocks are\n" +
      "read. [backup] in its file names the repository, a schedule and what is kept.",
    examples: [{ line: "aether workload backup create office", about: "" }],
    args: [machine],
    flags: [detach, patience],
    outputs: tableAndJson,
    load: () => import("./create.ts"),
  },
  {
    path: ["workload", "backup", "list"],
    summary: "Show the backups of a virtual machine",
    examples: [
      { line: "aether workload backup list office", about: "" },
      { line: "aether workload backup list office --repository /mnt/backups", about: "in a new cluster" },
    ],
    args: [machine],
    flags: [
      { name: "refresh", kind: "switch", about: "have a node read the repository" },
      ...repositoryFlags,
      timeout("how long to wait for that (default 2m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./list.ts"),
  },
  {
    path: ["workload", "backup", "show"],
    summary: "Show the guest's files in a backup of a virtual machine",
    about:
      "A path is the disk, the number of a partition if it has any, and the path there.\n" +
      "ext2 to ext4, NTFS, FAT and exFAT are read, without a mount. A node copies the disk\n" +
      "from the backup first, and keeps the copy for 15 minutes.",
    examples: [
      { line: "aether workload backup show office", about: "the disks of the newest backup" },
      { line: "aether workload backup show office root/1/etc", about: "a folder in the first partition" },
    ],
    args: [machine, { name: "path", about: "a disk, a folder or a file (default: the disks)", optional: true }],
    flags: [
      { name: "recursive", short: "r", kind: "switch", about: "also what the folders hold" },
      backupFlag,
      atFlag,
      ...repositoryFlags,
      timeout("how long to wait for a node (default 24h)"),
    ],
    outputs: tableAndJson,
    load: () => import("./files.ts"),
  },
  {
    path: ["workload", "backup", "verify"],
    summary: "Run a drill: boot a copy of a virtual machine's backup",
    about:
      "The copy has no network, and the machine is not touched. The drill passes when the\n" +
      "guest agent answers, or as drill_check and drill_console in [backup] say.\n" +
      "drill_schedule repeats it, with an alert if it fails.",
    examples: [{ line: "aether workload backup verify office", about: "the newest backup" }],
    args: [machine],
    flags: [backupFlag, detach, patience],
    outputs: tableAndJson,
    load: () => import("./verify.ts"),
  },
  {
    path: ["workload", "restore"],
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
    args: [machine],
    flags: [
      backupFlag,
      atFlag,
      text("path", "PATH", "only this file or folder, as `aether workload backup show` names it"),
      { ...text("to", "FILE", "where to write that, on this computer"), completion: "file" },
      text("snapshot", "NAME", "go back to this snapshot instead"),
      { name: "undo", kind: "switch", about: "go back to the disks that the last restore has replaced" },
      text("as", "NAME", "make a new workload, and leave the machine as it is"),
      { ...text("node", "NODE", "where (default: the machine's node if it answers, else the best bidder)"), completion: "node" },
      { name: "keep-definition", kind: "switch", about: "restore only the disks" },
      { name: "stopped", kind: "switch", about: "do not start a new workload" },
      ...repositoryFlags,
      yes,
      detach,
      patience,
    ],
    outputs: tableAndJson,
    load: () => import("./restore.ts"),
  },
];
