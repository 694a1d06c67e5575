import { clientOf, once } from "../../base/context/api.ts";
import { withAgents } from "../../base/nodes/with-agents.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { checkReference } from "./artifacts.ts";

/** `aether artifact remove ARTIFACT`. */
export const run: Run = async (call, shell) => {
  const reference = checkReference(call.arg("artifact"));
  const { index, answer } = await withAgents(call, shell, ({ api }) => clientOf(api).artifacts.remove(reference, once()));
  const tags = answer;
  const rest = tags.left.length === 0 ? "" : `; its content stays as ${tags.left.join(", ")}`;
  printResult(call, shell, { index, ...tags }, `deleted ${tags.deleted.join(", ")}${rest}`);
  if (tags.left.length === 0 && call.output !== "json")
    shell.err("note: while a backup names it, the members keep its bytes, within the limits of [builds] in the cluster file\n");
  return exit.done;
};
