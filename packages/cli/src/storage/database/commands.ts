/** `aether database …`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, tableAndJson, timeout } from "../../base/terminal/flags.ts";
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
    examples: [
      { line: "aether database show shop/db", about: "by its service" },
      { line: "aether database show db.0.data", about: "by the volume that has it" },
    ],
    args: [{ ...volumeArgument, about: "its volume, or its service", names: [{ kinds: ["volume", "workload"] }] }],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./show.ts"),
  },
  {
    path: ["database", "password"],
    summary: "Change a database's password: in the database, in its secret and in its clients",
    about: "The database runs on, and its clients restart. The change goes on if the command is interrupted.",
    examples: [
      { line: "aether database password shop/db", about: "a generated one" },
      { line: "aether database password shop/db -", about: "type it, or pipe it in" },
    ],
    args: [
      { name: "service", about: "the database's service", completion: "workload" },
      {
        name: "source",
        about: "the password: - for standard input, or @FILE; default: a generated one",
        many: true,
        optional: true,
      },
    ],
    flags: [
      { name: "root", kind: "switch", about: "of MariaDB's or MySQL's root, and not of the application's user" },
      timeout("how long to wait (default 2m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./password.ts"),
  },
];
