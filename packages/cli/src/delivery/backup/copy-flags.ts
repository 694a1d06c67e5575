/** The flags of `aether app restore` that make a copy. */
import type { Flag } from "../../base/terminal/command.ts";
import { duration, text, texts } from "../../base/terminal/flags.ts";

export const copyFlags: readonly Flag[] = [
  text("as", "NAME", "make a copy of this name, and leave the original"),
  { name: "now", kind: "switch", about: "copy the present data, and no backup" },
  text("mask", "COMMAND", "masks the copy's data before its services start"),
  text("mask-in", "SERVICE", "whose program, variables and volumes the mask gets"),
  texts("mask-with", "SERVICE", "runs while the mask does, such as the database"),
  { name: "internet", kind: "switch", about: "let the copy reach the outside" },
  duration("lifetime", "then the copy is DELETED (default 7d)"),
];
