import type { Invocation } from "../../base/terminal/command.ts";
import { printable } from "../../base/terminal/printable.ts";
import { parseTarget } from "./instances.ts";

/** What `aether logs` says in the place of no lines. Programs get nothing, and nor does whoever has asked for no lines. */
export function formatEmptyLog(call: Invocation): string {
  if (call.output === "json" || call.integer("limit") === 0) return "";
  const { name, given } = parseTarget(call);
  const subject = printable(name.replace(/\/$/, ""));
  const isPart = given !== undefined || ["since", "until", "grep"].some((flag) => call.text(flag) !== undefined);
  if (isPart || call.switched("previous")) return `the chosen part of the log of ${subject} has no line\n`;
  // Retention may have deleted what it has printed.
  return `the log of ${subject} is empty\n`;
}
