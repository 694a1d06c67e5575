import { clientOf } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { parseKey, writeOptions } from "./setting.ts";

/** `aether setting remove KEY`. */
export const run: Run = async (call, shell) => {
  const key = parseKey(call);
  const connection = await connect(call, shell);
  const written = await clientOf(connection.api).settings.remove(key, writeOptions(call));
  connection.close();
  printResult(call, shell, { key, ...written }, `removed ${key} (index ${written.index})`);
  return exit.done;
};
