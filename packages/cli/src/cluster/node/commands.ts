/** `aether node …`, as data. */
import { checkNames } from "@aether/core/internal/maintenance/host-check/protocol";
import type { CommandSpec, Flag } from "../../base/terminal/command.ts";
import {
  allOutputs,
  confirmVolume,
  detach,
  file,
  nodeArgument,
  nodeOrMachine,
  profileFlags,
  reason,
  tableAndJson,
  timeout,
  yes,
} from "../../base/terminal/flags.ts";
import { stale } from "../../base/terminal/stale.ts";

/** The flags by which `node list` and `node top` choose nodes. */
const filters: readonly Flag[] = [
  { name: "class", kind: "text", placeholder: "CLASS", about: "only agents of this class" },
  { name: "pool", kind: "text", placeholder: "POOL", about: "only agents of this pool" },
  {
    name: "label",
    short: "l",
    kind: "text",
    placeholder: "KEY[=VALUE]",
    many: true,
    about: "only agents with this label; may be repeated",
  },
  {
    name: "contact",
    kind: "text",
    placeholder: "CONTACT",
    about: "only reachable, suspected, lost or unknown ones",
    completion: ["unknown", "reachable", "suspected", "lost"],
  },
];
const watch = (about: string): Flag => ({ name: "watch", short: "w", kind: "switch", about });
const sortKeys = ["name", "cpu", "memory", "disk", "load", "pressure", "temperature", "wear"];

const deadline = (about: string) => ({ name: "deadline", kind: "duration", placeholder: "TIME", about }) as const;

export const nodeCommands: readonly CommandSpec[] = [
  {
    path: ["node", "list"],
    summary: "Show the nodes, their duty and contact",
    examples: [
      { line: "aether node list -o wide", about: "with versions and labels" },
      { line: "aether node list --role agent --watch", about: "see hosts join and fall silent" },
      { line: "aether node list --label rack=r7 --contact lost", about: "" },
    ],
    args: [],
    flags: [
      {
        name: "role",
        kind: "text",
        placeholder: "ROLE",
        about: "member, agent or all (all)",
        completion: ["all", "member", "agent"],
      },
      ...filters,
      watch("follow changes until Ctrl-C; in a pipe, one line for each"),
      stale,
    ],
    outputs: allOutputs,
    load: () => import("./list.ts"),
  },
  {
    path: ["node", "show"],
    summary: "Show one node and its latest events",
    examples: [{ line: "aether node show n2", about: "row, version and last events" }],
    args: [nodeArgument],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./show.ts"),
  },
  {
    path: ["node", "top"],
    summary: "Show the load, memory, disks and temperatures that agents measure",
    examples: [
      { line: "aether node top --watch", about: "the busiest first" },
      { line: "aether node top --sort disk --pool batch", about: "the fullest first" },
      { line: "aether node top n2", about: "every sensor of one node" },
      { line: "aether node top n2 --history --since 7d", about: "its week, as sparklines" },
    ],
    args: [{ ...nodeArgument, optional: true }],
    flags: [
      { name: "sort", kind: "text", placeholder: "KEY", about: `${sortKeys.join(", ")} (cpu)`, completion: sortKeys },
      ...filters,
      watch("refresh every 5 s, until Ctrl-C"),
      { name: "history", kind: "switch", about: "what the members have recorded of one node" },
      { name: "since", kind: "text", placeholder: "TIME", about: "how much of the history, up to 14d (1h)" },
    ],
    outputs: allOutputs,
    load: () => import("./top.ts"),
  },
  {
    path: ["node", "disk"],
    summary: "Show what fills the nodes' disks, and what can be freed",
    about: "It deletes nothing, and needs no quorum. It exits with 5 if a node could not be\nmeasured in full.",
    examples: [
      { line: "aether node disk", about: "all nodes, the fullest first" },
      { line: "aether node disk n2", about: "every part, and how to free it" },
    ],
    args: [{ ...nodeArgument, optional: true }],
    flags: [...filters, timeout("how long to wait for each node (6m)")],
    outputs: allOutputs,
    load: () => import("./disk.ts"),
  },
  {
    path: ["node", "check"],
    summary: "Try out what the hosts can run, and install what they lack",
    about:
      "Each agent starts a process, a container and a machine as a workload would, and\n" +
      "reads its host's firewall, upgrades, clock, cgroups and swap. Running workloads\n" +
      "are not touched. It exits with 1 if a check has failed, and with 5 if a node\n" +
      "could not be checked. Only admins may fix.",
    examples: [
      { line: "aether node check", about: "what needs attention, on all nodes" },
      { line: "aether node check n2", about: "every check of one node" },
      { line: "aether node check --fix", about: "show a plan, ask, and install" },
      { line: "aether node check n2 --fix --only machines", about: "install QEMU" },
    ],
    args: [{ ...nodeArgument, optional: true }],
    flags: [
      {
        name: "only",
        kind: "text",
        placeholder: "CHECK",
        many: true,
        about: "show and fix only this check; may be repeated",
        completion: checkNames,
      },
      { name: "fix", kind: "switch", about: "install missing packages and profiles, with apt or dnf" },
      { name: "dry-run", kind: "switch", about: "with --fix: show the plan; change nothing" },
      { name: "yes", short: "y", kind: "switch", about: "do not ask" },
      ...filters,
      timeout("how long to wait for each node (2m; for a fix 30m)"),
    ],
    outputs: allOutputs,
    load: () => import("./check.ts"),
  },
  {
    path: ["node", "label"],
    summary: "Change an agent's labels, class, pool or limits",
    examples: [
      { line: "aether node label box1 rack=r7 spare-", about: "set one label, remove another" },
      { line: "aether node label box1 --pool batch --max-memory 16GiB", about: "" },
    ],
    args: [
      nodeArgument,
      { name: "labels", about: "any number of KEY=VALUE to set, and KEY- to remove", optional: true, many: true },
    ],
    flags: [...profileFlags, { name: "clear-limits", kind: "switch", about: "remove the limits that it has" }, yes],
    outputs: tableAndJson,
    load: () => import("./label.ts"),
  },
  {
    path: ["node", "revoke"],
    summary: "Refuse an agent's key from now on",
    about:
      "It cannot be undone: the host has to join again with a new token. A member of\nthe same name is not affected. " +
      "A cloud machine that the leader made for the\nagent is deleted, with its disk; each of its volumes needs your consent.",
    examples: [{ line: "aether node revoke box1 --reason stolen", about: "" }],
    args: [nodeArgument],
    flags: [reason, { name: "yes", short: "y", kind: "switch", about: "do not ask" }, confirmVolume],
    outputs: tableAndJson,
    load: () => import("./revoke.ts"),
  },
  {
    path: ["node", "drain"],
    summary: "Take a node off duty, if a quorum stays on duty without it",
    about:
      "Its services move to other nodes, its jobs finish, and its daemons stop last.\n" +
      "Volumes move with their instances: each is copied while its instance runs, which\n" +
      "stops only for the last changes. Virtual machines migrate live if they can.\n" +
      "It asks first if instances will stop that can run nowhere else.",
    examples: [
      { line: "aether node drain n2", about: "and wait until it is drained" },
      { line: "aether node drain n2 --dry-run", about: "what would move, and what would stop" },
      { line: "aether node drain n2 --keep-volumes", about: "for a short time; instances with volumes stop" },
      { line: "aether node drain n2 --deadline 30m", about: "do not wait longer for a job" },
      { line: "aether node drain n2 --reason 'disk swap' --detach", about: "do not wait" },
    ],
    args: [nodeOrMachine],
    flags: [
      deadline("then stop whatever still runs on it"),
      { name: "keep-volumes", kind: "switch", about: "copy no volume; instances with local ones stop until it is undrained" },
      { name: "dry-run", kind: "switch", about: "say what would happen to its volumes and instances; change nothing" },
      { name: "yes", short: "y", kind: "switch", about: "agree to stop instances that can run nowhere else" },
      reason,
      detach,
      timeout("how long to follow without progress (60s)"),
    ],
    outputs: tableAndJson,
    load: () => import("./drain.ts"),
  },
  {
    path: ["node", "undrain"],
    summary: "Put a drained or draining node back on duty",
    examples: [{ line: "aether node undrain n2", about: "" }],
    args: [nodeOrMachine],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./undrain.ts"),
  },
  {
    path: ["node", "shutdown"],
    summary: "Take a drained node out of the cluster and end its process",
    about:
      "With --force its singletons still wait for a fence, or for `aether fence confirm`.\n" +
      "Each volume that only this node has needs your consent, also with --force.",
    examples: [
      { line: "aether node shutdown n2", about: "after aether node drain n2" },
      { line: "aether node shutdown n2 --force --reason 'host is lost'", about: "without a drain" },
    ],
    args: [nodeArgument],
    flags: [
      {
        name: "force",
        kind: "switch",
        about: "also from joining, on-duty or draining, and if quorum is at risk; needs --reason",
      },
      confirmVolume,
      deadline("drain it first, and stop whatever still runs after this time"),
      { name: "yes", short: "y", kind: "switch", about: "with --deadline: agree to stop instances that can run nowhere else" },
      reason,
      detach,
      timeout("how long to follow (60s)"),
    ],
    outputs: tableAndJson,
    load: () => import("./shutdown.ts"),
  },
  {
    path: ["node", "logs"],
    summary: "Show the logs of the daemons",
    about:
      "Fetches the newest lines from each daemon. For a local daemon that does not\n" +
      "answer, it reads the log file. Without NODE it merges the logs of all members by\n" +
      "time.",
    examples: [
      { line: "aether node logs n2", about: "the newest hundred lines" },
      { line: "aether node logs --follow", about: "of all members, as they are written" },
      { line: "aether node logs n2 --limit 2000", about: "all that a daemon keeps" },
    ],
    args: [{ ...nodeOrMachine, optional: true }],
    flags: [
      { name: "follow", short: "f", kind: "switch", about: "print new lines as they are written, until Ctrl-C" },
      {
        name: "limit",
        short: "n",
        kind: "integer",
        placeholder: "N",
        about: "maximum lines for each node, 1 to 2000 (100)",
      },
      { name: "agent", kind: "switch", about: "the agent's log, of a node that is a member too" },
    ],
    outputs: tableAndJson,
    load: () => import("./logs.ts"),
  },
  {
    path: ["node", "ssh"],
    summary: "Log in to a node's machine, or run a command there",
    about:
      "In a cloud it logs in as aether-admin, who may use sudo. That needs the vendor's\n" +
      "credentials and the cluster secret, and no key of yours. On your own machines it\n" +
      "uses the host's login. It needs no quorum. The exit code is the command's, or\n" +
      "255 if ssh fails.",
    examples: [
      { line: "aether node ssh n2", about: "a shell" },
      { line: "aether node ssh n2 -- sudo journalctl -u aetherd", about: "one command" },
    ],
    args: [nodeArgument, { name: "command", about: "what to run instead of a shell, after --", many: true, optional: true }],
    flags: [file("config", "FILE", "the file of a cloud cluster that another computer has made")],
    outputs: ["table"],
    load: () => import("./ssh.ts"),
  },
];
