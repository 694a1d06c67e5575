/** `aether node reboot`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { detach, duration, reason, tableAndJson, yes } from "../../base/terminal/flags.ts";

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
];
