/** `aether workload backup …` and `restore`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { detach, tableAndJson, text, timeout, yes } from "../../base/terminal/flags.ts";

const machine = { name: "workload", about: "its name, or an instance such as web.1", completion: "workload" } as const;
const patience = timeout("how long to follow the job (default 24h); it goes on afterwards");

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
    path: ["workload", "restore"],
    summary: "Bring a virtual machine back from a backup",
    about:
      "All disks are restored beside the present ones and verified. Then the machine stops,\n" +
      "and boots from them. The replaced data is kept for a day, while there is room.",
    examples: [
      { line: "aether workload restore office", about: "the newest backup, in place" },
      { line: "aether workload restore office --at '2h ago' --node a2", about: "an earlier one, on another node" },
      { line: "aether workload restore office --as office-old", about: "as a second machine" },
      { line: "aether workload restore office --repository /mnt/backups", about: "in a new cluster" },
    ],
    args: [machine],
    flags: [
      text("backup", "ID", "one of `aether workload backup list` (default: the newest)"),
      text("at", "TIME", "the newest backup up to this time: '2026-11-21 12:00', '2h ago'"),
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
