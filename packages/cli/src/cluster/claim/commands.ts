/** Claiming a management host, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { tableAndJson, text, timeout } from "../../base/terminal/flags.ts";

export const claimCommands: readonly CommandSpec[] = [
  {
    path: ["cluster", "claim"],
    summary: "Become the first operator of a new management host",
    about:
      "A host that was installed from a management role bundle shows a one-time code on its console, and answers nothing but this " +
      "command. You become an admin of its cluster, and your commands go there from now on.",
    examples: [
      { line: "aether cluster claim 10.0.0.1", about: "asks for the code" },
      { line: "aether cluster claim 10.0.0.1 --code - --operator ada", about: "from a script" },
    ],
    args: [{ name: "host", about: "its address, with :PORT if a router forwards another one to 7400" }],
    flags: [
      text("code", "CODE", "the code, or - for standard input"),
      text("operator", "NAME", "your name in the cluster (default: your login)"),
      timeout("for the host, then for its cluster (default 2m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./claim.ts"),
  },
  {
    path: ["cluster", "claim-code"],
    summary: "Make a new code on a management host that waits for its claim",
    about: "Run it as root on that host. The earlier code stops working. A code lasts for an hour, and for five wrong tries.",
    examples: [{ line: "aether cluster claim-code", about: "" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./new-code.ts"),
  },
  {
    path: ["__await-claim"],
    summary: "Wait for the claim of this management host; for aether-claim.service",
    examples: [],
    args: [],
    flags: [],
    outputs: ["table"],
    hidden: true,
    load: () => import("./await-claim.ts"),
  },
];
