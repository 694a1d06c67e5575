/** `aether cluster …`, as data. */
import { providers } from "@aether/core/internal/kernel/grammar";
import type { CommandSpec } from "../../base/terminal/command.ts";
import { confirmVolume, allOutputs, file, ignoreCheck, tableAndJson, text, texts, timeout } from "../../base/terminal/flags.ts";

export const clusterCommands: readonly CommandSpec[] = [
  {
    path: ["cluster", "init"],
    summary: "Write a short cluster file",
    about: "docs/reference/cluster-toml.md has all further keys. An existing file is never changed.",
    examples: [
      { line: "aether cluster init", about: "cluster.toml here, for processes on this computer" },
      { line: "aether cluster init production.toml --provider hetzner", about: "for machines in a cloud" },
      { line: "aether cluster init --host alpha --host beta --host gamma", about: "for your own" },
    ],
    args: [{ name: "file", about: "the file to write (cluster.toml)", optional: true, completion: "file" }],
    flags: [
      { name: "provider", kind: "text", placeholder: "NAME", about: "where the cluster runs (local)", completion: providers },
      texts("host", "HOST", "[USER@]ADDRESS of a machine of your own; repeat for each"),
      text("name", "NAME", "the cluster's name; by default the file's name, or dev or production"),
    ],
    outputs: tableAndJson,
    load: () => import("../bootstrap/init.ts"),
  },
  {
    path: ["cluster", "bootstrap"],
    summary: "Create a cluster from a cluster file",
    about:
      "If interrupted, run it again: it resumes and creates nothing twice. On a\n" +
      "finished cluster it only verifies. With --from-backup the new cluster gets the\n" +
      "state of that commit and its own identity, and refuses nodes of the old cluster.\n" +
      "The repository is only read. For https, set AETHER_BACKUP_TOKEN and, if needed,\n" +
      "AETHER_BACKUP_USER and AETHER_BACKUP_CA (a file with a private CA's\n" +
      "certificate). For a bucket, the user and the token are its two keys.",
    examples: [
      { line: "aether cluster bootstrap", about: "three members on this computer, or what cluster.toml here says" },
      { line: "aether cluster bootstrap cluster.toml", about: "create it, or resume" },
      { line: "aether cluster bootstrap cluster.toml -o json", about: "… and print what was made as JSON" },
      { line: "aether cluster bootstrap cluster.toml --dry-run", about: "what it would make, and what that costs" },
      { line: "aether cluster bootstrap cluster.toml --from-backup /mnt/backup.git@4f1c2ab9", about: "with that state" },
    ],
    args: [
      {
        name: "file",
        about: "the cluster's file (cluster.toml here; one for this computer is written when there is none)",
        optional: true,
        completion: "file",
      },
    ],
    flags: [
      file("config", "FILE", "the cluster's file, in place of the argument"),
      file(
        "from-backup",
        "REPO[@COMMIT]",
        "begin with this backup's state: a path, https or s3: URL; by default its newest commit",
      ),
      { name: "without-secrets", kind: "switch", about: "with --from-backup: go on although its secrets cannot be read" },
      { name: "dry-run", kind: "switch", about: "show what would be created and billed; create nothing" },
      {
        name: "rollback",
        kind: "switch",
        about: "if it fails, delete the cloud machines or the installations on hosts that this run made",
      },
      ignoreCheck,
      timeout("longest wait in one step (60s; 10m in a cloud or on hosts)"),
    ],
    outputs: tableAndJson,
    load: () => import("../bootstrap/bootstrap.ts"),
  },
  {
    path: ["cluster", "apply"],
    summary: "Apply a changed cluster file to the running cluster",
    about:
      "Shows each key that differs and whether it changes at once, needs a rolling\n" +
      "restart, or cannot change. Then it asks. Restarts keep the quorum of three or\n" +
      "more members; fewer pause. If interrupted, run it again.",
    examples: [
      { line: "aether cluster apply cluster.toml --dry-run", about: "what differs, and nothing else" },
      { line: "aether cluster apply cluster.toml", about: "asks, then applies it" },
    ],
    args: [{ name: "file", about: "the cluster's file", completion: "file" }],
    flags: [
      { name: "dry-run", kind: "switch", about: "print what differs; change nothing" },
      { name: "skip-route-check", kind: "switch", about: "on hosts: do not try changed routes first" },
      { name: "yes", short: "y", kind: "switch", about: "do not ask" },
      confirmVolume,
      timeout("longest wait for one member (2m)"),
    ],
    outputs: tableAndJson,
    load: () => import("../apply/apply.ts"),
  },
  {
    path: ["cluster", "protect"],
    summary: "Give a cluster from before 0.9.0 the protections of a new one",
    about:
      "Lets the private network count, installs its packages, and waits until every\n" +
      "node passes its check. Then it closes workloads' automatically chosen ports\n" +
      "and protects the disks. Nothing restarts, and what the cluster file declines\n" +
      "stays off. See docs/guides/network/private-network.md.",
    examples: [{ line: "aether cluster protect", about: "a day later: aether network enforce" }],
    args: [],
    flags: [{ name: "yes", short: "y", kind: "switch", about: "do not ask" }, timeout("longest wait for one node (5m)")],
    outputs: tableAndJson,
    load: () => import("../apply/protect.ts"),
  },
  {
    path: ["cluster", "status"],
    summary: "Show the members, the leader and the quorum",
    about: "Asks each member directly, so it shows members that are down or disagree. Exits\nwith 5 if there is no quorum.",
    examples: [
      { line: "aether cluster status", about: "once" },
      { line: "aether cluster status --watch", about: "refresh continuously" },
      { line: "aether cluster status -o json", about: "for programs" },
    ],
    args: [],
    flags: [
      { name: "watch", short: "w", kind: "switch", about: "refresh every --interval, until Ctrl-C" },
      { name: "interval", kind: "duration", placeholder: "TIME", about: "time between refreshes of --watch (1s)" },
    ],
    outputs: allOutputs,
    load: () => import("./status.ts"),
  },
  {
    path: ["cluster", "repair-time"],
    summary: "Set the log's time back after a clock ran ahead",
    about:
      "While the log is dated in the future, schedules, volume backups, releases and\n" +
      "restarts for secrets wait. This sets the log and all due times back to the\n" +
      "cluster's clock. Correct the members' clocks first: it is refused unless this\n" +
      "computer's clock agrees with theirs within five minutes.",
    examples: [
      { line: "aether cluster repair-time", about: "asks, then sets the time back" },
      { line: "aether cluster repair-time --yes -o json", about: "`from` and `to` are the log's time before and after" },
    ],
    args: [],
    flags: [{ name: "yes", short: "y", kind: "switch", about: "do not ask" }],
    outputs: tableAndJson,
    load: () => import("./repair-time.ts"),
  },
  {
    path: ["cluster", "scale"],
    summary: "Grow or shrink the cluster, one safe step at a time",
    about:
      "Shrinking removes drained and lost nodes first, then the highest-numbered, and keeps the\n" +
      "quorum. --agents counts the agents that the provider makes (a1, a2, …), not\n" +
      "those of members or hosts that joined by hand. In a cloud, each of [[pools]] has\n" +
      "its own count. If interrupted, run it again.",
    examples: [
      { line: "aether cluster scale --members 5", about: "to five members" },
      { line: "aether cluster scale --members 3", about: "back to three" },
      { line: "aether cluster scale --agents 5", about: "five agents beside the members" },
      { line: "aether cluster scale --agents 2 --pool batch", about: "two in that pool" },
    ],
    args: [],
    flags: [
      { name: "members", kind: "integer", placeholder: "N", about: "how many members: 1 to 7, preferably odd" },
      { name: "nodes", kind: "integer", placeholder: "N", about: "the same as --members" },
      { name: "agents", kind: "integer", placeholder: "N", about: "how many agents; 0 removes them" },
      text("pool", "NAME", "in a cloud: the name in [[pools]] that --agents counts (default)"),
      texts("host", "HOST", "on hosts: use this one next; a name in [[hosts]], or [USER@]ADDRESS"),
      { name: "yes", short: "y", kind: "switch", about: "with --members: agree to stop instances that can run nowhere else" },
      ignoreCheck,
      timeout("longest wait for one node (2m; 10m in a cloud or on hosts)"),
    ],
    outputs: tableAndJson,
    load: () => import("./scale.ts"),
  },
  {
    path: ["cluster", "start"],
    summary: "Start every member that is not running, and wait until all have caught up",
    examples: [{ line: "aether cluster start", about: "after a crash, a stop or a reboot" }],
    args: [],
    flags: [timeout("how long to wait (until 60s pass without progress)")],
    outputs: tableAndJson,
    load: () => import("./start.ts"),
  },
  {
    path: ["cluster", "stop"],
    summary: "Stop every member gracefully; nothing is lost",
    examples: [{ line: "aether cluster stop", about: "aether cluster start brings it back" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./stop.ts"),
  },
  {
    path: ["cluster", "recover"],
    summary: "Rebuild from one member's disk after the quorum is lost for good",
    about:
      "Ends the old cluster and goes on under a new id from that disk, on the member's\n" +
      "own machine and with its volumes. In a cloud it then grows back to its size.\n" +
      "First shows what is kept and what may be lost. Refuses while a quorum of the old\n" +
      "members answers, and while a member may still exist that --lost does not name.\n" +
      "If interrupted, run it again.",
    examples: [
      { line: "aether cluster recover", about: "in a cloud, on the one machine that is left" },
      { line: "aether cluster recover --from-member n2 --lost n1 --lost n3", about: "n1 and n3 do not answer" },
      {
        line: "aether cluster recover --from-member n2 --data-dir /mnt/n2/data",
        about: "a disk that was brought from elsewhere",
      },
    ],
    args: [],
    flags: [
      {
        name: "from-member",
        kind: "text",
        placeholder: "NODE",
        about: "the member whose disk survived; on machines, the only one that answers",
        completion: "node",
      },
      file("data-dir", "PATH", "its data folder, if it has moved"),
      texts("lost", "NODE", "give this member up, and delete its cloud machine if that takes no login; repeat for each"),
      { name: "login", kind: "text", placeholder: "USER@ADDRESS", about: "your own ssh login to the surviving machine" },
      confirmVolume,
      { name: "yes", short: "y", kind: "switch", about: "do not ask" },
      timeout("how long to wait in one step (60s; on machines 2m, for a new one 10m)"),
    ],
    outputs: tableAndJson,
    load: () => import("../recover/recover.ts"),
  },
  {
    path: ["cluster", "destroy"],
    summary: "Delete a cluster's instances, data, keys and context",
    about:
      "In a cloud it needs credentials and the journal or cluster file, but no running\n" +
      "node. It finds machines by their labels, deletes them, and waits until the\n" +
      "provider reports none. It refuses if it finds over two machines more than\n" +
      "expected; see --at-most. A generated cluster secret is kept, since backups need it.\n" +
      "It lists each volume with its last backup. One without a backup needs your consent.\n" +
      "Cloud disks stay, and are billed, unless that consent names all their volumes.",
    examples: [
      { line: "aether cluster destroy", about: "asks for the cluster's name" },
      { line: "aether cluster destroy staging --yes --volumes", about: "asks nothing" },
      { line: "aether cluster destroy --config cluster.toml", about: "in a cloud, also where its journal is lost or damaged" },
      { line: "aether cluster destroy --machines-only", about: "before a rebuild: the cloud disks and the address stay" },
      { line: "aether cluster destroy --dry-run", about: "what it would delete" },
    ],
    args: [{ name: "name", about: "the cluster; by default the context's", optional: true, completion: "context" }],
    flags: [
      { name: "yes", short: "y", kind: "switch", about: "do not ask" },
      // Names are looked up in the current context, which may be another cluster's. So this flag has none to look up.
      texts("confirm-volume", "ID", "agree to delete this volume, which has no backup or lies on a cloud disk"),
      { name: "volumes", kind: "switch", about: "agree to delete all volumes and cloud disks, also if no member can list them" },
      { name: "machines-only", kind: "switch", about: "in a cloud: keep the cloud disks, load balancer, firewall and identity" },
      { name: "dry-run", kind: "switch", about: "print what would be deleted; delete nothing" },
      file("config", "FILE", "the cluster's file, in place of its journal"),
      {
        name: "at-most",
        kind: "integer",
        placeholder: "N",
        about: "how many instances to expect (the number of nodes)",
      },
      texts("lost", "HOST", "on hosts: go on although this one cannot be reached; repeat for each"),
    ],
    outputs: tableAndJson,
    load: () => import("../destroy/destroy.ts"),
  },
];
