import { connect } from "../../base/context/connection.ts";
import type { SettingAnswer } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { consistencyOf } from "../../base/terminal/stale.ts";
import { keyOf, settingPath } from "./setting.ts";
import { showValue } from "./value-text.ts";

/** `aether setting show KEY`: the bare value for people and pipes, everything with -o json. */
export const run: Run = async (call, shell) => {
  const key = keyOf(call);
  const connection = await connect(call, shell);
  const setting = await connection.api.call<SettingAnswer>("GET", `${settingPath(key)}?${consistencyOf(call)}`);
  connection.close();
  shell.out(call.output === "json" ? `${JSON.stringify(setting)}\n` : `${showValue(setting.value)}\n`);
  return exit.done;
};
