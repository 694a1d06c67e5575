import type { CommandSpec } from "../../base/terminal/command.ts";
import { tableAndJson } from "../../base/terminal/flags.ts";

export const rehearseCommand: CommandSpec = {
  path: ["cluster", "rehearse"],
  summary: "Show what the loss of nodes would do to each application",
  about:
    "It changes nothing. An application keeps serving, returns by itself, waits for\n" +
    "a person, or loses data. The exit code is 0 whatever the verdicts are.\n" +
    "See docs/guides/monitoring/rehearsal.md.",
  examples: [
    { line: "aether cluster rehearse", about: "each node, one at a time" },
    { line: "aether cluster rehearse n2 n3", about: "both at once" },
    { line: "aether cluster rehearse rack=r1 -o json", about: "all nodes with this label" },
    { line: "aether cluster rehearse --quorum", about: "what would stop without any member" },
  ],
  args: [{ name: "node", about: "a node to lose, or LABEL=VALUE", optional: true, many: true, completion: "node" }],
  flags: [
    { name: "quorum", kind: "switch", about: "lose the members, and no agent; in JSON, `stops` is empty when all would go on" },
  ],
  outputs: tableAndJson,
  load: () => import("./rehearse.ts"),
};
