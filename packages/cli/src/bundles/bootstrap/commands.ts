import type { CommandSpec } from "../../base/terminal/command.ts";
import { profileFlags, tableAndJson, text, texts, timeout } from "../../base/terminal/flags.ts";

export const nodeBootstrapCommand: CommandSpec = {
  path: ["node", "bootstrap"],
  summary: "Install a role on a bare host over ssh, and make it a node",
  about:
    "Sends the role bundle from the depot, follows the launcher on the host, and joins the host as an agent. It logs in as root, or " +
    "uses sudo. After an interruption run it again: it sends only what is missing.",
  examples: [
    { line: "aether node bootstrap admin@10.0.0.21 --role gnb", about: "" },
    { line: "aether node bootstrap root@mast-7 --role gnb:1.2.0 --name mast-7", about: "this version" },
  ],
  args: [{ name: "host", about: "what you type after ssh: [USER@]HOST, or ssh://USER@HOST:PORT" }],
  flags: [
    { ...text("role", "ROLE", "ROLE for the bundle that a pull would take, or ROLE:VERSION"), required: true },
    text("name", "NAME", "the node's name (default: from the host name)"),
    texts("label", "KEY=VALUE", "a label; may be repeated"),
    ...profileFlags,
    texts("set", "NAME=VALUE", "an input of the launcher; may be repeated"),
    texts("secret", "NAME=FILE", "a secret input, from a file on this computer"),
    timeout("for the join, then for each step of its agent (default 10m)"),
  ],
  outputs: tableAndJson,
  load: () => import("./bootstrap.ts"),
};
