import type { CommandSpec, Flag, NameSlot } from "../../base/terminal/command.ts";
import { tableAndJson, yes, text } from "../../base/terminal/flags.ts";

export const workload = { name: "workload", about: "its name, or an instance such as web.1", completion: "workload" } as const;
const instance = (otherwise: string): Flag => ({
  ...text("instance", "NAME", `which instance: web.1, or 1 (default: ${otherwise})`),
  // Without a dot it is a slot, which for a daemon is the name of a node.
  names: [{ kinds: ["workload"], within: /^.+\..+$/g }],
});
const remotePath: readonly NameSlot[] = [
  { kinds: ["workload"], within: /^(?:[a-z][a-z0-9-]*\/)?[a-z][a-z0-9.-]*(?=:)/g, mayBePath: true },
];
export const oneInstance = instance("the first that runs");

export const accessCommands: readonly CommandSpec[] = [
  {
    path: ["logs"],
    summary: "Show the output of a workload or an application",
    about:
      "With several instances, each line begins with the name of its instance.\n" +
      "With --since, --until, --grep or --timestamps, and for an application, it\n" +
      "merges all releases and instances by time, and --limit counts for all.",
    examples: [
      { line: "aether logs web", about: "all that the nodes keep" },
      { line: "aether logs web --follow --limit 20", about: "also across restarts and moves" },
      { line: "aether logs web --instance 1 --previous", about: "before its last move or update" },
      { line: "aether logs web --since 2h --until 1h --timestamps", about: "" },
      { line: "aether logs shop/ --grep 'error|timeout' -i", about: "in all services and jobs of shop" },
    ],
    args: [{ ...workload, about: "its name, an instance such as web.1, or an application such as shop/" }],
    flags: [
      { name: "follow", short: "f", kind: "switch", about: "print new lines until the workload ends, or Ctrl-C" },
      {
        name: "limit",
        short: "n",
        kind: "integer",
        placeholder: "N",
        about: "only the last N lines of each instance",
      },
      instance("all"),
      { name: "previous", short: "p", kind: "switch", about: "the log before the last move, update or run of a job" },
      text("since", "TIME", "only lines from then on: 10m, 2d, '2026-11-21 12:00' (UTC)"),
      text("until", "TIME", "only lines up to then"),
      text("grep", "PATTERN", "only lines that match this regular expression"),
      { name: "ignore-case", short: "i", kind: "switch", about: "let --grep match upper and lower case alike" },
      { name: "timestamps", short: "t", kind: "switch", about: "begin each line with its time and its stream" },
    ],
    outputs: tableAndJson,
    load: () => import("./logs.ts"),
  },
  {
    path: ["exec"],
    summary: "Run a command, or open a shell, inside a workload",
    about: "Input and output pass unchanged. The exit code is the command's. The cluster\nrecords who ran which program.",
    examples: [
      { line: "aether exec web", about: "a shell; leave it with exit or Ctrl-D" },
      { line: "aether exec web -- ls -l", about: "" },
      { line: "aether exec web --terminal -- top", about: "a program that needs a terminal" },
      { line: "aether exec db -- psql < dump.sql", about: "with input" },
    ],
    args: [workload, { name: "command", about: "the program and its arguments, after --", many: true, optional: true }],
    flags: [oneInstance, { name: "terminal", short: "t", kind: "switch", about: "give the command a terminal, as a shell has" }],
    outputs: ["table"],
    load: () => import("./exec.ts"),
  },
  {
    path: ["workload", "cp"],
    summary: "Copy a file or folder to or from a workload",
    about:
      "If TARGET is a folder, the copy goes into it. Nothing is replaced until all has\narrived. The workload needs sh and tar. " +
      "Of an instance that does not run,\ncp reaches the volumes.",
    examples: [
      { line: "aether workload cp ./site web:/srv", about: "makes or updates /srv/site" },
      { line: "aether workload cp web:report.csv .", about: "from its working folder" },
      { line: "aether workload cp nightly:dumps .", about: "the volume of a job that has ended" },
    ],
    args: [
      { name: "source", about: "PATH or WORKLOAD:PATH", completion: "file", names: remotePath },
      { name: "target", about: "WORKLOAD:PATH or PATH", completion: "file", names: remotePath },
    ],
    flags: [oneInstance],
    outputs: tableAndJson,
    load: () => import("./cp.ts"),
  },
  {
    path: ["workload", "browse"],
    summary: "List or delete files in a volume",
    about:
      "It shows what takes the room in a folder, the largest first. The instance need\nnot run. PATH is the one that the instance sees.",
    examples: [
      { line: "aether workload browse web:/uploads", about: "a container's volume" },
      { line: "aether workload browse db:data", about: "a process's, in its working folder" },
      { line: "aether workload browse web:/uploads/tmp --delete", about: "with all that is in it" },
    ],
    args: [{ name: "path", about: "WORKLOAD:PATH", names: remotePath }],
    flags: [oneInstance, { name: "delete", kind: "switch", about: "delete this file or folder" }, yes],
    outputs: tableAndJson,
    load: () => import("./browse.ts"),
  },
];
