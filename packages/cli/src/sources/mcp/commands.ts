import type { CommandSpec } from "../../base/terminal/command.ts";

export const mcpCommand: CommandSpec = {
  path: ["mcp"],
  summary: "Let an AI assistant read the cluster and propose changes",
  about:
    "The assistant starts it, and speaks the Model Context Protocol on standard input\n" +
    "and output. It refuses a context that may change the cluster.\n" +
    "See docs/guides/sources/assistants.md.",
  examples: [{ line: "aether mcp --context assistant@prod", about: "in the assistant's configuration" }],
  args: [],
  flags: [],
  outputs: ["table"],
  load: () => import("./run.ts"),
};
