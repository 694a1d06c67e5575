import type { CommandSpec } from "../../base/terminal/command.ts";
import { tableAndJson } from "../../base/terminal/flags.ts";

export const statusCommands: readonly CommandSpec[] = [
  {
    path: ["site", "status"],
    summary: "Show this site's phase, and each node's bonds, DRBD resources and tools",
    about: "Each fact has its age. One that is old is shown as unknown, never with its last value.",
    examples: [
      { line: "aether site status", about: "" },
      { line: "aether site status -o json", about: "every field, for a script" },
    ],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./status.ts"),
  },
];
