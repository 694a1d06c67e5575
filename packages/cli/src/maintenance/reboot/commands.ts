/** `aether node reboot`, as data. `aether operation` has replaced the other three, which stay for their released output. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, detach, duration, reason, tableAndJson, yes } from "../../base/terminal/flags.ts";

const id = { name: "id", about: "the reboot; default: the one that is under way, or the newest", optional: true } as const;

export const rebootCommands: readonly CommandSpec[] = [
  {
    path: ["node", "reboot"],
    summary: "Drain and reboot nodes, a few at a time",
    about:
      "Each node is drained, reboots, must come back with a new boot id and stay in\n" +
      "contact, and is put back on duty. Its daemons and instances with volumes must be\n" +
      "ready again before the next begins. The first failure stops it. The cluster does\n" +
      "the work: it goes on when this command ends, and `aether operation` steers it.",
    examples: [
      { line: "aether node reboot box1 box2", about: "one after the other" },
      { line: "aether node reboot --pool batch --at-once 3 --yes", about: "a whole pool" },
    ],
    args: [{ name: "nodes", about: "any number of nodes", optional: true, many: true, completion: "node" }],
    flags: [
      { name: "pool", kind: "text", placeholder: "POOL", about: "all nodes of this pool" },
      { name: "at-once", kind: "integer", placeholder: "N", about: "how many may be off duty together (1)" },
      { name: "skip-silent", kind: "switch", about: "leave out the pool's nodes that are not in contact" },
      duration("drain-timeout", "how long a node may take to drain (1h)"),
      duration("boot-timeout", "how long it may take to come back, and its instances then (15m)"),
      duration("healthy-for", "how long it must then stay in contact (15s)"),
      reason,
      yes,
      detach,
    ],
    outputs: tableAndJson,
    load: () => import("./request.ts"),
  },
  {
    path: ["reboot", "list"],
    hidden: true,
    summary: "Show the reboots of the last week",
    examples: [{ line: "aether reboot list", about: "" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    findingsOf: ["reboot"],
    load: () => import("./list.ts"),
  },
  {
    path: ["reboot", "show"],
    hidden: true,
    summary: "Show where each node of a reboot is",
    examples: [{ line: "aether reboot show --watch", about: "follow the current one to its end" }],
    args: [id],
    flags: [{ name: "watch", short: "w", kind: "switch", about: "follow it to its end" }],
    outputs: allOutputs,
    load: () => import("./show.ts"),
  },
  {
    path: ["reboot", "cancel"],
    hidden: true,
    summary: "Reboot no further node",
    about: "Nodes that still drain go back on duty. Those that have their order finish.",
    examples: [{ line: "aether reboot cancel", about: "" }],
    args: [id],
    flags: [detach],
    outputs: tableAndJson,
    load: () => import("./cancel.ts"),
  },
];
