/** `aether backup …`, as data. */
import { withSecondPath, type Argument, type CommandSpec, type Flag } from "../../base/terminal/command.ts";
import { confirmVolume, file, timeout, texts, detach } from "../../base/terminal/flags.ts";

const tableAndJson = ["table", "json"] as const;
const commit = (about: string): Argument => ({ name: "commit", about, optional: true, completion: "commit" });
const newest = "a commit of `aether backup list`; by default the newest";
const only: Flag = texts("only", "THINGS", "only these: setting/cpu_warning, setting/app/*, node; may be given again");
const yes: Flag = { name: "yes", short: "y", kind: "switch", about: "do not ask" };

const readCommands: readonly CommandSpec[] = [
  {
    path: ["backup", "list"],
    summary: "List the backups, newest first",
    examples: [
      { line: "aether backup list", about: "the cluster's own backups: the newest twenty" },
      { line: "aether backup list --limit 500 -o json", about: "for programs" },
    ],
    args: [],
    flags: [{ name: "limit", kind: "integer", placeholder: "N", about: "maximum number of commits (20)" }],
    outputs: ["table", "wide", "json"],
    findingsOf: ["backup", "backup-damaged"],
    load: () => import("./list.ts"),
  },
  {
    path: ["backup", "show"],
    summary: "Show a backup's time, contents and changes",
    examples: [
      { line: "aether backup show", about: "the newest" },
      { line: "aether backup show 4f1c2ab9", about: "any" },
    ],
    args: [commit(newest)],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./show.ts"),
  },
  {
    path: ["backup", "diff"],
    summary: "Show what differs between two commits, or between a commit and now",
    examples: [
      { line: "aether backup diff 4f1c2ab9", about: "what has changed since" },
      { line: "aether backup diff 4f1c2ab9 9d02e771 --only setting", about: "from one commit to another, settings only" },
    ],
    args: [
      { name: "commit", about: "from this commit on", completion: "commit" },
      { name: "to", about: "to this one; by default `now`, the cluster as it is", optional: true, completion: "commit" },
    ],
    flags: [only],
    outputs: tableAndJson,
    load: () => import("./diff.ts"),
  },
  {
    path: ["backup", "verify"],
    summary: "Check a backup's objects, files, counts and position in the log",
    about: "Exits with 1 and lists the damaged files if the check fails.",
    examples: [
      { line: "aether backup verify", about: "the newest" },
      { line: "aether backup verify 4f1c2ab9", about: "any" },
    ],
    args: [commit(newest)],
    flags: [timeout("how long it may take (10m)")],
    outputs: tableAndJson,
    load: () => import("./verify.ts"),
  },
];

const create: CommandSpec = {
  path: ["backup", "create"],
  summary: "Back up now, and wait until enough members hold the commit",
  examples: [
    { line: "aether backup create", about: "the cluster's state, before a large change" },
    { line: "aether backup create --detach", about: "only ask for it" },
  ],
  args: [],
  flags: [
    { name: "detach", kind: "switch", about: "return as soon as it is asked for; do not follow it" },
    timeout("how long to follow (5m)"),
  ],
  outputs: tableAndJson,
  load: () => import("./create.ts"),
};

const actionCommands: readonly CommandSpec[] = [
  create,
  withSecondPath(["backup", "trigger"], create),
  {
    path: ["backup", "restore"],
    summary: "Atomically restore the desired state of a commit, index or time",
    about:
      "Shows the changes and asks first. Observed state, membership and history are\n" +
      "kept, so another restore can undo this one. Without COMMIT, --at-index or --at\n" +
      "it restores the newest commit.",
    examples: [
      { line: "aether backup restore 4f1c2ab9 --dry-run", about: "only show what it would change" },
      { line: "aether backup restore 4f1c2ab9 --only setting/cpu_warning", about: "one thing, or a part" },
      { line: "aether backup restore --at '10m ago'", about: "any moment that the log still holds" },
    ],
    args: [commit(newest)],
    flags: [
      { name: "at-index", kind: "integer", placeholder: "N", about: "as it was after this entry of the log" },
      { name: "at", kind: "text", placeholder: "TIME", about: "as it was then: '2026-11-21 12:01:07' (UTC), '10m ago', 2h" },
      only,
      { name: "dry-run", kind: "switch", about: "show the plan and change nothing" },
      yes,
      confirmVolume,
      detach,
      timeout("for the restore (10m), and until all serves (2m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./restore.ts"),
  },
  {
    path: ["backup", "push"],
    summary: "Push the commits to the bucket or the git remote now",
    examples: [
      { line: "aether backup push", about: "after the remote could not be reached, for instance" },
      { line: "aether backup push --append", about: "go on after a lost cluster's commits" },
      { line: "aether backup push --force", about: "replace the remote's history" },
    ],
    args: [],
    flags: [
      {
        name: "force",
        kind: "switch",
        about: "push even if the remote has diverged; its own commits are lost",
      },
      { name: "append", kind: "switch", about: "push even if the remote has diverged; its own commits stay" },
      timeout("how long it may take (10m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./push.ts"),
  },
  {
    path: ["backup", "download"],
    summary: "Copy the backups and their artifacts to a folder, also without a quorum",
    about:
      "Takes the newest backup that a member has, with its history, and verifies it.\n" +
      "Uploaded artifacts and images come too; the data of volumes does not. Exits with\n" +
      "1 if no member that answers has one of the artifacts.",
    examples: [
      { line: "aether backup download ~/prod-backup", about: "for cluster bootstrap --from-backup" },
      { line: "aether backup download copy --recovery-file prod.recovery", about: "from the bucket" },
    ],
    args: [{ name: "folder", about: "a new or empty folder", completion: "file" }],
    flags: [file("recovery-file", "FILE", "copy from this file's remote, and ask no member")],
    outputs: tableAndJson,
    load: () => import("./download.ts"),
  },
  {
    path: ["backup", "recovery-file"],
    summary: "Write an encrypted file from which the cluster can be rebuilt",
    about:
      "The file has the cluster secret, and the address and keys of the backups' remote.\n" +
      "Write a new one when one of these changes. The command asks for a passphrase, or\n" +
      "takes AETHER_RECOVERY_PASSPHRASE. It also backs up the cluster's state, and each\n" +
      "volume that still waits for its first scheduled backup. If one of these fails,\n" +
      "the file is written, and the exit code is 1.",
    examples: [{ line: "aether backup recovery-file prod.recovery", about: "keep it in a password manager" }],
    args: [{ name: "file", about: "a new file", completion: "file" }],
    flags: [timeout("longest wait in one step")],
    outputs: tableAndJson,
    load: () => import("../recovery-file/write.ts"),
  },
  {
    path: ["backup", "drill"],
    summary: "Restore the newest commit into a throw-away cluster here, and compare",
    about:
      "Bootstraps a one-member cluster from the backup in a temporary folder, backs\n" +
      "that up, and compares the desired state of both backups. Then it destroys that\n" +
      "cluster. `aether cluster status` shows the result. With --recovery-file it also\n" +
      "restores every volume into the temporary folder, as `aether cluster rebuild` would.",
    examples: [
      { line: "aether backup drill", about: "the newest commit of the cluster" },
      { line: "aether backup drill --from-backup /mnt/backup.git@4f1c2ab9", about: "a commit of another repository" },
      { line: "aether backup drill --recovery-file prod.recovery", about: "the remote, and all volumes" },
      { line: "aether backup drill --every 24h", about: "every day, until Ctrl-C" },
    ],
    args: [],
    flags: [
      {
        name: "from-backup",
        kind: "text",
        placeholder: "SOURCE",
        about: "a commit of the cluster, or REPO[@COMMIT] (path or https URL)",
      },
      file("recovery-file", "FILE", "use only what this file has, and restore the volumes too"),
      { name: "every", kind: "duration", placeholder: "TIME", about: "repeat the drill at this interval" },
      timeout("longest wait in one step (60s)"),
    ],
    outputs: tableAndJson,
    load: () => import("./drill.ts"),
  },
];

/** In the order of the help: `create`, then the commands that only read, then the other actions. */
export const backupCommands: readonly CommandSpec[] = [
  ...actionCommands.slice(0, 1),
  ...readCommands,
  ...actionCommands.slice(1),
];
