import { jsonFault } from "@aether/core/internal/kernel/json";
import { printedBack } from "@aether/core/internal/kernel/json-numbers";
import { thresholdOf } from "@aether/core/internal/cluster/setting/thresholds";
import { connect } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { homePath, readTextFile } from "../../base/terminal/text-file.ts";
import { parseKey, setAndShow } from "./setting.ts";
import { parseValue, shorten } from "./value-text.ts";

/** `aether setting set KEY VALUE|@FILE|-`. */
export const run: Run = async (call, shell) => {
  const key = parseKey(call);
  const text = await readValueText(call.arg("value"), shell);
  const value = call.switched("string") ? text : parseSettingValue(key, text, shell);
  const connection = await connect(call, shell);
  try {
    return await setAndShow(connection.api, call, shell, key, value);
  } finally {
    connection.close();
  }
};

/** A file's last line end is not part of the value: `setting show` prints one. */
async function readValueText(given: string, shell: Shell): Promise<string> {
  if (given !== "-" && !/^@./s.test(given)) return given;
  if (given === "-" && shell.inIsTerminal) shell.err("type the value, then Ctrl-D\n");
  const hint = `a value has at most 64 KiB; text that begins with @ is written as JSON: '"@text"'`;
  const text = await readTextFile(given === "-" ? given : homePath(given.slice(1)), { what: "the value in", hint });
  return text.replace(/\r?\n$/, "");
}

function parseSettingValue(key: string, text: string, shell: Shell): unknown {
  // A threshold can only be a number, so 0.80 means 0.8.
  if (thresholdOf(key) !== undefined && /^\d\.\d{1,15}$/.test(text)) return Number(text);
  const note = (words: string): void => shell.err(`note: ${words}\n`);
  const value = parseValue(text, (number) =>
    note(`${shorten(number)} is kept as text: as a number it would become ${printedBack(number)}`),
  );
  if (value === text && /^[ \t]*[[{]/m.test(text)) note("the value is not valid JSON and is kept as text");
  // The cluster checks the size. Only the nesting is checked here, because a value that is nested too deeply cannot even be sent.
  const fault = jsonFault(value, Number.POSITIVE_INFINITY);
  if (fault !== null) throw usage(`the value of ${key} is not ${fault}`, "--string stores it as text");
  return value;
}
