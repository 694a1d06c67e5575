import type { CommandSpec } from "../terminal/command.ts";
import { accessFile, tableAndJson, text } from "../terminal/flags.ts";

export const contextCommands: readonly CommandSpec[] = [
  {
    path: ["context", "list"],
    summary: "Show the known clusters",
    examples: [{ line: "aether context list", about: "the current one is marked" }],
    args: [],
    flags: [],
    outputs: ["table", "json"],
    load: () => import("./list.ts"),
  },
  {
    path: ["context", "use"],
    summary: "Choose the cluster that commands talk to",
    examples: [{ line: "aether context use production", about: "from now on" }],
    args: [{ name: "name", about: "a context of `aether context list`", completion: "context" }],
    flags: [],
    outputs: ["table", "json"],
    load: () => import("./use.ts"),
  },
  {
    path: ["context", "import"],
    summary: "Take an access file and make its cluster the current one",
    examples: [
      { line: "aether context import oncall-production.pem", about: "a file that an operator gave you" },
      { line: "aether context import oncall-local.pem --endpoint 127.0.0.1:7401", about: "through a tunnel" },
    ],
    args: [{ name: "file", about: "the access file; - for standard input", completion: "file" }],
    flags: [
      text("name", "NAME", "of the context (default CLUSTER, or PERSON@CLUSTER if that is taken)"),
      { name: "replace", kind: "switch", about: "overwrite the context of that name, and its key" },
    ],
    outputs: tableAndJson,
    load: () => import("./import.ts"),
  },
  {
    path: ["context", "export"],
    summary: "Write your own access to a file, for another computer of yours",
    about: "For somebody else use `aether operator add`, so that the log tells you apart.",
    examples: [{ line: "aether context export --file laptop.pem", about: "" }],
    args: [],
    flags: [accessFile],
    outputs: tableAndJson,
    load: () => import("./export.ts"),
  },
  {
    path: ["context", "remove"],
    summary: "Forget an imported context and delete its key",
    examples: [{ line: "aether context remove production", about: "the cluster is not touched" }],
    args: [{ name: "name", about: "a context of `aether context list`", completion: "context" }],
    flags: [{ name: "yes", kind: "switch", about: "do not ask" }],
    outputs: tableAndJson,
    load: () => import("./remove.ts"),
  },
];
