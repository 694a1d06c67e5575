import { clientOf, once } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { nodeNamed } from "../../base/members/node-name.ts";

/** `aether node retry NODE`. */
export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  const name = await nodeNamed(connection.api, call.arg("node"));
  const { index, changed } = await clientOf(connection.api).nodes.retry(name, once());
  connection.close();
  const text = changed
    ? `the leader tries again to make a machine for ${name}`
    : `${name} waits for nobody: nothing to try again`;
  shell.out(call.output === "json" ? `${JSON.stringify({ name, changed, index })}\n` : `${text}\n`);
  return exit.done;
};
