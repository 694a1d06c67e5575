import type { CommandSpec } from "../../base/terminal/command.ts";
import { tableAndJson } from "../../base/terminal/flags.ts";

export const whyCommand: CommandSpec = {
  path: ["why"],
  summary: "Trace a failure back to its cause, and show how to undo it",
  about:
    "Each line has its time and its entry in the log. What only happened at the same\n" +
    "time is listed apart. If a name means several things, put its kind before it:\n" +
    "app/, service/, workload/, instance/, node/, machine/, volume/, route/, alert/\n" +
    "or git/. See docs/handbook/why.md.",
  examples: [
    { line: "aether why shop", about: "an application" },
    { line: "aether why shop/web", about: "a service; shop/web.0 is an instance" },
    { line: "aether why https://shop.example.com/cart", about: "a route" },
    { line: "aether why m-3a91f2", about: "a machine that is not installed" },
    { line: "aether why node-lost:box7 -o json", about: "an alert, for programs" },
  ],
  args: [
    {
      name: "thing",
      about: "an application, service, workload, instance, node, volume, route or alert",
      completion: "app",
      names: [],
    },
  ],
  flags: [],
  outputs: tableAndJson,
  load: () => import("./why.ts"),
};
