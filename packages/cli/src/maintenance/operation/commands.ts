/** `aether operation …`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, detach, reason, tableAndJson, text, texts } from "../../base/terminal/flags.ts";

const id = { name: "id", about: "the operation; default: the one that is open, or the newest", optional: true } as const;
const change = () => import("./change.ts");

export const operationCommands: readonly CommandSpec[] = [
  {
    path: ["operation", "list"],
    summary: "Show the operations that are open or have ended lately",
    examples: [{ line: "aether operation list --kind reboot", about: "" }],
    args: [],
    flags: [text("kind", "KIND", "only those of this kind, such as reboot or rollout")],
    outputs: tableAndJson,
    findingsOf: ["operation", "rollout"],
    load: () => import("./list.ts"),
  },
  {
    path: ["operation", "show"],
    summary: "Show the waves and nodes of an operation, and what it waits for",
    about: "Of many nodes it lists those that have failed or are under way; -o wide lists all.",
    examples: [
      { line: "aether operation show --watch", about: "follow the current one to its end" },
      { line: "aether operation show 5f0c1e7a --node box7", about: "all that this node has reported" },
    ],
    args: [id],
    flags: [
      { name: "watch", short: "w", kind: "switch", about: "follow it to its end; exit code 1 unless it is completed" },
      { ...text("node", "NODE", "show this node, with the logs of its failure"), completion: "node" },
    ],
    outputs: allOutputs,
    load: () => import("./show.ts"),
  },
  {
    path: ["operation", "approve"],
    summary: "Approve the plan of an operation that waits for it",
    examples: [{ line: "aether operation approve 5f0c1e7a 9c1e5f3a07b2d468", about: "" }],
    args: [
      { name: "id", about: "the operation" },
      { name: "digest", about: "of the plan that you have read in aether operation show" },
    ],
    flags: [detach],
    outputs: tableAndJson,
    load: change,
  },
  {
    path: ["operation", "pause"],
    summary: "Begin no further node until it is resumed",
    about: "Nodes that still drain go back on duty. Those that were changed finish.",
    examples: [{ line: "aether operation pause --reason release-day", about: "" }],
    args: [id],
    flags: [reason],
    outputs: tableAndJson,
    load: change,
  },
  {
    path: ["operation", "resume"],
    summary: "Go on after a pause or a failure, or without some nodes",
    about: "A skipped node stays as it is, and no longer counts as unavailable.",
    examples: [
      { line: "aether operation resume", about: "after a pause" },
      { line: "aether operation resume --retry", about: "after you have removed the cause of a failure" },
      { line: "aether operation resume --skip box7", about: "do not wait for a node that is down" },
    ],
    args: [id],
    flags: [
      { name: "retry", kind: "switch", about: "try the nodes that have failed again" },
      { name: "skip-failed", kind: "switch", about: "leave out the nodes that have failed" },
      { ...texts("skip", "NODE", "leave out this node"), completion: "node" },
      { name: "max-unavailable", kind: "integer", placeholder: "N", about: "how many nodes may be unavailable from now on" },
      detach,
    ],
    outputs: tableAndJson,
    load: change,
  },
  {
    path: ["operation", "cancel"],
    summary: "Begin no further node, for good",
    about:
      "Nodes that still drain go back on duty. Those that were changed finish, and stay\nchanged. After a failure it gives up the rest.",
    examples: [{ line: "aether operation cancel", about: "" }],
    args: [id],
    flags: [detach],
    outputs: tableAndJson,
    load: change,
  },
];
