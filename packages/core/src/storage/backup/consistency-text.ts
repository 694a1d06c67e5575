/** The command and the dashboard load this file, so it imports no Schema. */
import type { Consistency } from "../job/shapes.ts";

export const consistencyText: Readonly<Record<Consistency, string>> = {
  stopped: "no instance ran",
  snapshot: "consistent",
  frozen: "consistent, frozen",
  hook: "live files, after the hook",
  none: "live files",
};
