/** The argument and the flags of the commands that plan files. */
import type { Flag } from "../base/terminal/command.ts";
import { text, texts } from "../base/terminal/flags.ts";
import { composeFlags } from "../delivery/compose/commands.ts";

export const files = {
  name: "file",
  about: "a file, a folder, or - for standard input",
  many: true,
  completion: "file",
} as const;
export const stage = text("stage", "NAME", "of the blueprints that have stages");
export const copyName = text("name", "NAME", "of the one blueprint, in place of its own; other files are left out");
export const confirmCopy = texts("confirm-copy", "KEY", "agree to a sharing or a change of stage");

export const planFlags: readonly Flag[] = [
  text("owner", "NAME", "it owns these objects from now on"),
  { ...text("drift", "HOW", "refuse (default) or record others' changes"), completion: ["refuse", "record"] },
  { name: "take-over", kind: "switch", about: "take objects from other owners" },
  { name: "prune", kind: "switch", about: "remove what no file has any more" },
  { name: "replace", kind: "switch", about: "roll back deployments under way that differ" },
  stage,
  copyName,
  ...composeFlags,
];
