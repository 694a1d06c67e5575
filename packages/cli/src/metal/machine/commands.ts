/** `aether machine …` and `aether fleet enrollment …`, as data. */
import { phases } from "@aether/core/internal/metal/machine/transitions";
import type { CommandSpec, Flag, Group } from "../../base/terminal/command.ts";
import { allOutputs, confirmVolume, detach, nodeArgument, reason, tableAndJson, timeout } from "../../base/terminal/flags.ts";
import { stale } from "../../base/terminal/stale.ts";

export const machineGroups: readonly Group[] = [
  { path: ["machine"], summary: "Hardware, from a bare server to an active node and back" },
  { path: ["fleet", "enrollment"], summary: "The rules that give machines their class and name" },
];

const machine = { name: "machine", about: "the machine's name, or that of its node", completion: "machine" } as const;
const toggle = (name: string, about: string): Flag => ({ name, kind: "switch", about });
const watch = (about: string): Flag => ({ ...toggle("watch", about), short: "w" });
const text = (name: string, about: string): Flag => ({ name, kind: "text", placeholder: name.toUpperCase(), about });
const number = (name: string, about: string): Flag => ({ name, kind: "integer", placeholder: "N", about });

const following = [detach, timeout("how long to follow without progress (30m)")];
const choice: readonly Flag[] = [
  { ...text("class", "give it this class, whatever the rules say"), completion: "fleet-object" },
  text("pool", "and this pool"),
  { ...text("node", "and this name for its node"), placeholder: "NAME" },
];
const force = toggle("force", "do not wait for the drain, and ask to give up its volumes; needs --reason");
const wiping = [
  toggle("consent-wipe", "wipe the disks that it shows, without asking"),
  force,
  confirmVolume,
  reason,
  ...following,
];
const asks = "It shows each disk that it would wipe, with its contents, and asks.";

type Verb = Exclude<keyof typeof import("./verbs.ts"), "confirmVolumeLoss">;

/** The common part of a command on one machine. An example is the words after the verb, and what they do. */
const machineCommand = (verb: string, summary: string, ...examples: readonly (readonly [string, string])[]) => ({
  path: ["machine", verb],
  summary,
  examples: examples.map(([rest, words]) => ({ line: ["aether", "machine", verb, rest].join(" "), about: words })),
  args: [machine],
  flags: [],
  outputs: tableAndJson,
});
/** A command that verbs.ts exports under the same name. */
const verb = (name: Verb, summary: string, flags: readonly Flag[], ...examples: readonly (readonly [string, string])[]) => ({
  ...machineCommand(name, summary, ...examples),
  flags,
  load: async () => ({ run: (await import("./verbs.ts"))[name] }),
});

export const machineCommands: readonly CommandSpec[] = [
  {
    ...machineCommand(
      "list",
      "Show the machines, and what each waits for",
      ["--watch", "see machines arrive"],
      ["--held", "those that wait for you"],
    ),
    args: [],
    flags: [
      { ...text("phase", "only machines in this phase"), completion: phases },
      { ...text("class", "only machines of this class"), completion: "fleet-object" },
      text("pool", "only machines of this pool"),
      toggle("held", "only those that wait for a person"),
      watch("follow changes until Ctrl-C; in a pipe, one line for each"),
      stale,
    ],
    outputs: allOutputs,
    findingsOf: ["machine"],
    load: () => import("./list.ts"),
  },
  {
    ...machineCommand("show", "Show one machine, its plan, and what it waits for", ["worker-1", ""]),
    flags: [watch("show it again with each change, until Ctrl-C"), stale],
    load: () => import("./show.ts"),
  },
  {
    ...machineCommand("history", "Show a machine's timeline, with the time of each step", [
      "worker-1 --watch",
      "follow an installation",
    ]),
    flags: [number("limit", "only the newest N entries (200)"), watch("print new steps until Ctrl-C")],
    load: () => import("./history.ts"),
  },
  {
    ...machineCommand(
      "inventory",
      "Show a machine's hardware, and what has changed",
      ["worker-1", ""],
      ["worker-1 --against 1", "since its discovery"],
    ),
    flags: [
      number("version", "this version of its facts (the newest)"),
      number("against", "compare with this one (the one before)"),
    ],
    load: async () => ({ run: (await import("./inventory.ts")).inventory }),
  },
  {
    ...machineCommand("inspect", "Have a machine read its hardware again, and show it", ["worker-1", "without a reboot"]),
    flags: [detach, timeout("how long to wait for its facts (2m)")],
    load: async () => ({ run: (await import("./inventory.ts")).inspect }),
  },
  {
    ...verb("test", "Test a new machine's memory, disks and links again", following, ["m-000007", "after a repair"]),
    about: "Disks are only read. A machine that fails is not installed.\nSee docs/guides/metal/hardware-tests.md.",
  },
  {
    ...verb(
      "accept",
      "Let a machine in that has not passed its hardware tests",
      [{ ...reason, required: true }],
      ["m-000007 --reason 'second cable comes later'", ""],
    ),
    about:
      "It holds until the hardware changes. It allows no wipe by itself, but a rule\nwith automatic approval then installs the machine.",
  },
  {
    ...verb(
      "approve",
      "Let machines be installed onto empty disks, or lift a hold",
      [...choice, ...following],
      ["m-000007", "and follow it until it is active"],
      ["m-000007 --class worker --node w7", "where no rule fits"],
    ),
    about: "It never allows data to be wiped: that is `aether machine install`.",
    args: [{ ...machine, about: "any number of machines", many: true }],
  },
  {
    ...verb("install", "Wipe and install a machine that has no node", [...choice, ...wiping], ["m-000007", ""]),
    about: asks,
  },
  {
    ...verb(
      "reinstall",
      "Drain a machine, wipe it and install it again",
      [...choice, ...wiping],
      ["worker-1", ""],
      ["worker-1 --class gpu --consent-wipe", "without a question"],
    ),
    about: asks,
  },
  { ...verb("release", "Drain and wipe a machine, and hand it back to the rules", wiping, ["worker-1", ""]), about: asks },
  {
    ...verb(
      "retire",
      "Drain and wipe a machine, and refuse it from then on",
      [toggle("keep-disks", "wipe nothing; needs --reason"), ...wiping],
      ["worker-1", ""],
      ["worker-1 --keep-disks --force --reason 'board is dead'", "one that cannot boot"],
    ),
    about: asks,
  },
  verb(
    "rescue",
    "Drain a machine, and boot it into a shell; its disks stay as they are",
    [toggle("end", "end the rescue, and boot its system"), toggle("force", "do not wait for the drain"), reason, ...following],
    ["worker-1", ""],
    ["worker-1 --end", ""],
  ),
  verb("cancel", "Take back an approval, a request or a plan; a running installation fails", [], ["worker-1", ""]),
  verb(
    "fail",
    "Mark a machine as failed, and drain its node",
    [{ ...reason, required: true }],
    ["worker-1 --reason 'memory errors'", ""],
  ),
  verb("forget", "Remove a retired machine, so that it can be discovered again", [], ["m-000007", ""]),
  {
    ...verb("adopt", "Make a joined node's machine active, without a reboot or a write", [detach], ["box7", ""]),
    args: [nodeArgument],
  },
  {
    ...machineCommand("bmc", "Declare and test a machine's fence devices", ["m-000007 bmc.toml", ""]),
    about:
      "The file is that of `aether fence levels`. The machine's node is fenced by these\ndevices unless it has levels of its own.",
    args: [
      machine,
      { name: "file", about: "TOML with [[levels]]; without it they are only tested", optional: true, completion: "file" },
    ],
    flags: [toggle("default", "remove the declared fence devices")],
    load: () => import("./bmc.ts"),
  },
  {
    path: ["fleet", "enrollment", "list"],
    summary: "Show the fixed nodes and the rules, in the order in which they win",
    examples: [{ line: "aether fleet enrollment list", about: "" }],
    args: [],
    flags: [],
    outputs: allOutputs,
    load: async () => ({ run: (await import("./enrollment.ts")).list }),
  },
  {
    path: ["fleet", "enrollment", "explain"],
    summary: "Show why each rule and each disk matches a machine or not",
    examples: [{ line: "aether fleet enrollment explain m-000007", about: "" }],
    args: [machine],
    flags: [],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./enrollment.ts")).explain }),
  },
];
