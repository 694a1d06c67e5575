/** The `aether agent …` that an operator runs against the cluster, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { confirmVolume, tableAndJson } from "../../base/terminal/flags.ts";

export const agentCommands: readonly CommandSpec[] = [
  {
    path: ["agent", "abandon"],
    summary: "Stop waiting for agents that have not reported since a recovery",
    about:
      "After a recovery, or a bootstrap from a backup, no agent starts or stops anything\n" +
      "until all have reported. This lists the missing ones and asks before it goes on.",
    examples: [
      { line: "aether agent abandon --dry-run", about: "who is missing?" },
      { line: "aether agent abandon", about: "go on without them" },
    ],
    args: [],
    flags: [
      { name: "dry-run", kind: "switch", about: "only list them" },
      { name: "yes", short: "y", kind: "switch", about: "do not ask" },
      confirmVolume,
    ],
    outputs: tableAndJson,
    load: () => import("./abandon.ts"),
  },
];
