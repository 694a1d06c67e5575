import { clientOf } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { readQuery } from "../../base/terminal/stale.ts";
import { parseKey } from "./setting.ts";
import { showValue } from "./value-text.ts";

/** `aether setting show KEY`: the bare value for people and pipes, everything with -o json. */
export const run: Run = async (call, shell) => {
  const key = parseKey(call);
  const connection = await connect(call, shell);
  const setting = await clientOf(connection.api).settings.get(key, { query: readQuery(call) });
  connection.close();
  shell.out(call.output === "json" ? `${JSON.stringify(setting)}\n` : `${showValue(setting.value)}\n`);
  return exit.done;
};
