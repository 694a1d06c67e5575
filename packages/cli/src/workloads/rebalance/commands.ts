import type { CommandSpec } from "../../base/terminal/command.ts";
import { tableAndJson, timeout, yes } from "../../base/terminal/flags.ts";

export const rebalanceCommand: CommandSpec = {
  path: ["workload", "rebalance"],
  summary: "Move instances from full nodes to emptier ones",
  about:
    "It shows the moves, asks, and makes them one at a time. The gain of a move is\n" +
    "how much more the new node bids. Machines migrate live, with their volumes.\n" +
    "Other services move only if they have no volumes.",
  examples: [
    { line: "aether workload rebalance --dry-run", about: "only propose the moves" },
    { line: "aether workload rebalance --pool batch --yes", about: "" },
  ],
  args: [],
  flags: [
    { name: "dry-run", kind: "switch", about: "show the moves and change nothing" },
    { name: "pool", kind: "text", placeholder: "POOL", about: "only within this pool" },
    { name: "min-gain", kind: "integer", placeholder: "N", about: "the least gain of a move, 1 to 1000 (default 50)" },
    { name: "spread", kind: "switch", about: "also part the instances of services without the key spread" },
    { name: "max-moves", kind: "integer", placeholder: "N", about: "1 to 100 (default 20)" },
    yes,
    timeout("how long to wait for each move (default 10m)"),
  ],
  outputs: tableAndJson,
  load: () => import("./rebalance.ts"),
};
