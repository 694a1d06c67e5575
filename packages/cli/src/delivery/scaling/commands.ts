/** `aether app autoscale`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { tableAndJson } from "../../base/terminal/flags.ts";

export const scalingCommands: readonly CommandSpec[] = [
  {
    path: ["app", "autoscale"],
    summary: "Show why a service has its number of instances, and its forecast",
    about: "The table [scaling] of a blueprint turns it on.\nTo set the number: aether app scale web --instances 5",
    examples: [
      { line: "aether app autoscale web", about: "" },
      { line: "aether app autoscale web --watch", about: "" },
    ],
    args: [{ name: "service", about: "its name, or that of an application with one service", completion: "app" }],
    flags: [{ name: "watch", short: "w", kind: "switch", about: "keep showing changes" }],
    outputs: tableAndJson,
    load: () => import("./show.ts"),
  },
];
