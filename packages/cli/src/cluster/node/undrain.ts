import { connect } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { askDuty } from "../../base/members/row.ts";
import { nodeOrMachineNamed } from "../../base/members/machine-name.ts";

/** `aether node undrain NODE`. */
export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  const name = await nodeOrMachineNamed(connection.api, call.arg("node"));
  const { index, version, changed } = await askDuty(connection.api, name, "undrain", {});
  connection.close();
  const text = changed ? `${name} is on duty again` : `${name} is on duty already`;
  shell.out(call.output === "json" ? `${JSON.stringify({ name, duty: "on-duty", index, version })}\n` : `${text}\n`);
  return exit.done;
};
