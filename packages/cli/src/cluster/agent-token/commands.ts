/** `aether agent token …`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, profileFlags, tableAndJson } from "../../base/terminal/flags.ts";

export const tokenCommands: readonly CommandSpec[] = [
  {
    path: ["agent", "token", "create"],
    summary: "Make a token that lets a host join as an agent",
    about:
      "The token is shown once: the cluster keeps only a hash. Hosts that join with it\nget its class, pool, labels and limits.",
    examples: [
      { line: "aether agent token create", about: "for one host, within an hour" },
      { line: "aether agent token create --uses 40 --ttl 7d", about: "for a rack" },
      { line: "aether agent token create --class gpu --quiet", about: "for a script" },
    ],
    args: [],
    flags: [
      { name: "ttl", kind: "text", placeholder: "TIME", about: "how long it is valid, 1s to 366d (1h)" },
      { name: "uses", kind: "integer", placeholder: "N", about: "how many hosts may join with it (1)" },
      { name: "name", kind: "text", placeholder: "NAME", about: "the node's name, whatever the host asks for" },
      { name: "label", kind: "text", placeholder: "KEY=VALUE", many: true, about: "a label; may be repeated" },
      { name: "role-bundle", kind: "text", placeholder: "ROLE", about: "hosts install this role from the depot" },
      ...profileFlags,
      { name: "quiet", short: "q", kind: "switch", about: "print only the token" },
      { name: "command", kind: "switch", about: "print only the line to run on the host" },
    ],
    outputs: tableAndJson,
    load: () => import("./create.ts"),
  },
  {
    path: ["agent", "token", "list"],
    summary: "Show the tokens, until 30 days after they expire",
    examples: [{ line: "aether agent token list --valid", about: "those that can still be used" }],
    args: [],
    flags: [{ name: "valid", kind: "switch", about: "leave out used, expired and revoked tokens" }],
    outputs: allOutputs,
    load: () => import("./list.ts"),
  },
  {
    path: ["agent", "token", "revoke"],
    summary: "Revoke a token; agents that joined with it stay",
    examples: [{ line: "aether agent token revoke 3f9a1c07b2e4", about: "" }],
    args: [{ name: "token", about: "its id, or the token itself" }],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./revoke.ts"),
  },
];
