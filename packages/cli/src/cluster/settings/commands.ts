/** `aether setting …`, `aether alert threshold …` and `aether thresholds set`, as data. */
import { scopeFlags } from "../../monitoring/alerts/commands.ts";
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, tableAndJson } from "../../base/terminal/flags.ts";
import { stale } from "../../base/terminal/stale.ts";

const metric = { name: "metric", about: "cpu_warning, cpu_critical, memory_warning, …", completion: "setting" } as const;

export const settingCommands: readonly CommandSpec[] = [
  {
    path: ["setting", "list"],
    summary: "Show the settings, sorted by key",
    examples: [
      { line: "aether setting list", about: "all of them" },
      { line: "aether setting list --prefix app/ --limit 20", about: "the first 20 below app/" },
    ],
    args: [],
    flags: [
      { name: "prefix", kind: "text", placeholder: "TEXT", about: "only keys that begin with this" },
      { name: "limit", kind: "integer", placeholder: "N", about: "at most so many" },
      { name: "after", kind: "text", placeholder: "KEY", about: "only keys that sort after this one" },
      stale,
    ],
    outputs: allOutputs,
    load: () => import("./list.ts"),
  },
  {
    path: ["setting", "show"],
    summary: "Show one setting",
    examples: [
      { line: "aether setting show app/limit", about: "the value" },
      { line: "aether setting show app/limit -o json", about: "key, value, version, index" },
    ],
    args: [{ name: "key", about: "the setting's key", completion: "setting" }],
    flags: [stale],
    outputs: tableAndJson,
    load: () => import("./get.ts"),
  },
  {
    path: ["setting", "set"],
    summary: "Write one setting",
    about:
      "VALUE is JSON; what is not JSON is taken as text. A number that would not print back as typed, such as 1.10, is kept as text.",
    examples: [
      { line: "aether setting set app/limit 20", about: "whatever it was before" },
      { line: "aether setting set app/limit 20 --if-version 3", about: "only if nobody wrote in between" },
      { line: "aether setting set app/config @config.json", about: "from a file" },
      { line: "aether setting set app/zip 10115 --string", about: "text, not a number" },
    ],
    args: [
      { name: "key", about: "the setting's key", completion: "setting" },
      { name: "value", about: "JSON or text; @FILE reads a file, - standard input" },
    ],
    flags: [
      { name: "if-version", kind: "integer", placeholder: "N", about: "refuse unless this is its version (0: unless it is new)" },
      { name: "string", kind: "switch", about: "store it as text, even if it is JSON" },
    ],
    outputs: tableAndJson,
    load: () => import("./set.ts"),
  },
  {
    path: ["setting", "remove"],
    summary: "Remove one setting",
    examples: [{ line: "aether setting remove app/limit", about: "its history stays" }],
    args: [{ name: "key", about: "the setting's key", completion: "setting" }],
    flags: [{ name: "if-version", kind: "integer", placeholder: "N", about: "refuse unless this is its version" }],
    outputs: tableAndJson,
    load: () => import("./remove.ts"),
  },
  {
    path: ["alert", "threshold", "list"],
    summary: "Show the thresholds",
    about: "To change one: aether thresholds set METRIC VALUE",
    examples: [
      { line: "aether alert threshold list", about: "" },
      { line: "aether alert threshold list --node box7", about: "those in effect for one node" },
    ],
    args: [],
    flags: [stale, ...scopeFlags.slice(0, 1)],
    outputs: allOutputs,
    load: () => import("./thresholds-list.ts"),
  },
  {
    path: ["thresholds", "set"],
    summary: "Set one threshold, a share from 0 to 1",
    about: "A node goes by the narrowest that is set: its own, a label's, its class's, its\npool's, then that of all nodes.",
    examples: [
      { line: "aether thresholds set cpu_warning 0.8", about: "warn at four fifths" },
      { line: "aether thresholds set cpu_critical 0.99 --pool batch", about: "for a group" },
    ],
    args: [metric, { name: "value", about: "from 0 to 1, or from 0% to 100%" }],
    flags: [{ name: "if-version", kind: "integer", placeholder: "N", about: "refuse unless this is its version" }, ...scopeFlags],
    outputs: tableAndJson,
    load: () => import("./thresholds-set.ts"),
  },
  {
    path: ["alert", "threshold", "remove"],
    summary: "Remove the threshold of a group or node, or give that of all its default",
    examples: [{ line: "aether alert threshold remove cpu_critical --pool batch", about: "" }],
    args: [metric],
    flags: [{ name: "if-version", kind: "integer", placeholder: "N", about: "refuse unless this is its version" }, ...scopeFlags],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./thresholds-set.ts")).unset }),
  },
];
