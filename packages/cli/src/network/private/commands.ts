import type { CommandSpec, Group } from "../../base/terminal/command.ts";
import { allOutputs, tableAndJson, text, timeout, yes } from "../../base/terminal/flags.ts";

export const networkGroups: readonly Group[] = [
  { path: ["network"], summary: "The private network between instances" },
  { path: ["network", "refusal"], summary: "Connections that the files do not allow" },
];

const status = {
  args: [],
  flags: [{ ...text("node", "NAME", "only this node, with all its peers"), completion: "node" }],
  outputs: allOutputs,
  load: () => import("./status.ts"),
} satisfies Partial<CommandSpec>;

export const networkCommands: readonly CommandSpec[] = [
  {
    ...status,
    path: ["network"],
    summary: "Show and run the private network between instances",
    examples: [{ line: "aether network", about: "the same as: aether network status" }],
  },
  {
    ...status,
    path: ["network", "status"],
    summary: "Show the mode, the nodes, their tunnels and refused connections",
    examples: [
      { line: "aether network status", about: "all nodes" },
      { line: "aether network status --node a1", about: "its peers, paths and handshakes" },
    ],
  },
  {
    path: ["network", "check"],
    summary: "Try the way from one workload to another, and name what blocks it",
    about: "The last step opens a TCP connection and sends nothing. The exit code is 0 only\nif that connection was made.",
    examples: [
      { line: "aether network check shop/web shop/db", about: "at its first declared port" },
      { line: "aether network check report db.1 --port 5432", about: "one instance" },
      { line: "aether network check entrance shop/web", about: "the way of visitors" },
    ],
    args: [
      { name: "caller", about: "a workload, an instance such as web.1, or entrance", completion: "workload" },
      { name: "callee", about: "a workload or an instance", completion: "workload" },
    ],
    flags: [text("port", "PORT", "a number, or the name of a declared port")],
    outputs: tableAndJson,
    load: () => import("./check.ts"),
  },
  {
    path: ["network", "refusal", "list"],
    summary: "List the last day's refused connections, and what would allow them",
    examples: [
      { line: "aether network refusal list", about: "of all workloads" },
      { line: "aether network refusal list shop/db", about: "from it and to it" },
    ],
    args: [{ name: "workload", about: "only those from or to it", optional: true, completion: "workload" }],
    flags: [],
    outputs: allOutputs,
    load: () => import("./refusal-list.ts"),
  },
  {
    path: ["network", "count"],
    summary: "Turn the network on, and only count what it would refuse",
    about: "Nothing restarts. In a cluster that enforces, it opens the nodes' ports again.",
    examples: [{ line: "aether network count", about: "a day later: aether network enforce" }],
    args: [],
    flags: [yes],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./mode.ts")).count }),
  },
  {
    path: ["network", "enforce"],
    summary: "Refuse the connections that the files do not allow",
    examples: [{ line: "aether network enforce", about: "shows what it would refuse, and asks" }],
    args: [],
    flags: [{ name: "anyway", kind: "switch", about: "although connections were counted that it will refuse" }, yes],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./mode.ts")).enforce }),
  },
  {
    path: ["network", "rotate-keys"],
    summary: "Give nodes new WireGuard keys, one node at a time",
    examples: [
      { line: "aether network rotate-keys", about: "all nodes" },
      { line: "aether network rotate-keys a1 a2", about: "only these" },
    ],
    args: [{ name: "node", about: "default: all that have a router", optional: true, many: true, completion: "node" }],
    flags: [timeout("how long to wait for each node (default 2m)")],
    outputs: tableAndJson,
    load: () => import("./rotate-keys.ts"),
  },
];
