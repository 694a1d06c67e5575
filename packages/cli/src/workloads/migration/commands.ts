import type { CommandSpec } from "../../base/terminal/command.ts";
import { detach, tableAndJson, yes } from "../../base/terminal/flags.ts";

export const migrateCommand: CommandSpec = {
  path: ["workload", "migrate"],
  summary: "Move a virtual machine to another node while it runs",
  about:
    "The nodes that have its machine type, CPU flags and room bid for it. Its disks\n" +
    "and memory are copied while it runs. Then it pauses briefly, and continues there.\n" +
    "To call it off before that: aether operation cancel ID.",
  examples: [
    { line: "aether workload migrate db", about: "to the best node" },
    { line: "aether workload migrate web.1 --to a3", about: "one instance, to this node" },
    { line: "aether workload migrate db --bandwidth 50MiB", about: "leave room on the link" },
  ],
  args: [{ name: "workload", about: "its name, or an instance such as web.1", completion: "workload" }],
  flags: [
    { name: "to", kind: "text", placeholder: "NODE", about: "ask only this node", completion: "node" },
    { name: "max-pause", kind: "text", placeholder: "TIME", about: "to send the last memory in, 10ms to 1m (100ms)" },
    { name: "bandwidth", kind: "text", placeholder: "SIZE", about: "the most to send each second (no cap)" },
    { name: "verify", kind: "switch", about: "compare checksums of the disks before the switch" },
    yes,
    detach,
  ],
  outputs: tableAndJson,
  load: () => import("./migrate.ts"),
};
