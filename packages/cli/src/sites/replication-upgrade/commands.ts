/** `aether site replicate`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { duration, tableAndJson, text, texts, yes } from "../../base/terminal/flags.ts";

export const replicateCommand: CommandSpec = {
  path: ["site", "replicate"],
  summary: "Give DRBD volumes more synchronous copies, when a second person has approved",
  about:
    "It shows the plan and asks. Your yes is the first approval; a second person gives\n" +
    "theirs with `aether operation approve`. Then each volume in turn gets a snapshot and\n" +
    "an empty copy, which is filled and compared before it counts. Workloads run on.",
  examples: [
    { line: "aether site replicate --dry-run", about: "the plan and its digest" },
    { line: "aether site replicate", about: "all DRBD volumes, to two copies" },
    { line: "aether site replicate db.0.data --to a2 --bandwidth 20MiB", about: "" },
  ],
  args: [
    {
      name: "volume",
      about: "only this volume, or several with commas",
      optional: true,
      names: [{ kinds: ["volume"], within: /[^,]+/g }],
    },
  ],
  flags: [
    { name: "copies", kind: "integer", placeholder: "N", about: "2, or 3 with DRBD 9 (default 2)" },
    { ...texts("to", "NODE", "a node that may get copies (default: any with DRBD)"), completion: "node" },
    text("bandwidth", "SIZE", "the most to copy each second (default: the profile's, or 50MiB)"),
    duration("max-latency", "the copy rests while writes take longer (default: the profile's, or 50ms)"),
    { name: "dry-run", kind: "switch", about: "show the plan, and change nothing" },
    text("digest", "DIGEST", "request only the plan that has this digest, without asking"),
    yes,
  ],
  outputs: tableAndJson,
  load: () => import("./replicate.ts"),
};
