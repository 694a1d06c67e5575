import type { CommandSpec } from "../../base/terminal/command.ts";

export const inventoryCommand: CommandSpec = {
  path: ["node", "inventory"],
  summary: "Print the nodes as a dynamic inventory for Ansible",
  about:
    "Groups: pool_NAME, class_NAME, label_KEY, label_KEY_VALUE, role_member and\n" +
    "role_agent. Ansible runs it from a script of two lines:\n" +
    "  #!/bin/sh\n" +
    "  exec aether node inventory --list",
  examples: [
    { line: "aether node inventory --list", about: "all groups and hosts" },
    { line: "aether node inventory --host box1", about: "the variables of one" },
  ],
  args: [],
  flags: [
    { name: "list", kind: "switch", about: "all groups and hosts (the default)" },
    { name: "host", kind: "text", placeholder: "NODE", about: "the variables of one node", completion: "node" },
  ],
  outputs: ["table", "json"],
  load: () => import("./inventory.ts"),
};
