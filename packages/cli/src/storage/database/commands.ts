/** `aether database …`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, tableAndJson } from "../../base/terminal/flags.ts";
import { volumeArgument } from "../backup/volume-commands.ts";

export const databaseCommands: readonly CommandSpec[] = [
  {
    path: ["database", "list"],
    summary: "Show the databases, and how far back each can return",
    about: "Nodes recognise PostgreSQL, MariaDB and MySQL by the data in a volume.",
    examples: [{ line: "aether database list", about: "" }],
    args: [],
    flags: [],
    outputs: allOutputs,
    load: () => import("./list.ts"),
  },
  {
    path: ["database", "show"],
    summary: "Show a database, the copy of its log and the times it can return to",
    examples: [{ line: "aether database show db.0.data", about: "by the volume that has it" }],
    args: [volumeArgument],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./show.ts"),
  },
];
