import type { CommandSpec } from "../../base/terminal/command.ts";
import { tableAndJson } from "../../base/terminal/flags.ts";
import { oneInstance, workload } from "../../workloads/exec/commands.ts";

export const forwardCommand: CommandSpec = {
  path: ["forward"],
  summary: "Reach a port of a workload from this computer",
  about:
    "It listens on 127.0.0.1 until Ctrl-C, and carries each TCP connection through a\n" +
    "member to a ready instance. The cluster records who connected to which port.",
  examples: [
    { line: "aether forward shop/db 5432", about: "then: psql -h 127.0.0.1" },
    { line: "aether forward shop/db 15432:5432", about: "at another local port" },
    { line: "aether forward shop/db 5432 --role primary", about: "follows a failover" },
    { line: "aether forward web.1 8080:http 0:metrics", about: "two ports; 0 takes a free one" },
  ],
  args: [workload, { name: "port", about: "[LOCAL:]PORT, where PORT is the name or number of a declared port", many: true }],
  flags: [
    { ...oneInstance, about: "which instance: web.1, or 1 (default: one that is ready)" },
    { name: "role", kind: "text", placeholder: "NAME", about: "only an instance that has this role, such as primary" },
  ],
  outputs: tableAndJson,
  load: () => import("./forward.ts"),
};
