import { settingKey } from "@aether/core/internal/kernel/grammar";
import { connect } from "../../base/context/connection.ts";
import { listItems } from "../../base/context/list-items.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { settingsRoute } from "./setting.ts";
import { settingsPrinter, type SettingsPrinter } from "./table.ts";
import { shorten } from "./value-text.ts";

/** `aether setting list`. */
export const run: Run = async (call, shell) => {
  const limit = call.integer("limit");
  if (limit === 0) throw usage("--limit 0 would show nothing", "leave it out to see all");
  const range = { prefix: keyPart(call, "prefix"), after: keyPart(call, "after") };
  // One more than is shown tells whether there are more.
  const query = { ...range, limit: limit === undefined ? limit : limit + 1, stale: call.switched("stale") };
  const connection = await connect(call, shell);
  let printer: SettingsPrinter | undefined;
  const seen = { index: 0, count: 0, last: "" };
  for await (const { index, items } of listItems(connection.api, settingsRoute, query)) {
    if (printer !== undefined && index !== seen.index)
      shell.err(`note: the connection broke; keys after "${seen.last}" are as of index ${index}\n`);
    seen.index = index;
    printer ??= settingsPrinter(shell, call.output, index);
    for (const setting of items) {
      if (seen.count++ === limit) break;
      seen.last = setting.key;
      printer.add(setting);
    }
    await shell.drained();
  }
  connection.close();
  const more = limit !== undefined && seen.count > limit;
  printer?.end(more ? seen.last : undefined);
  if (more && call.output !== "json") shell.err(`note: there are more; go on with --after ${seen.last}\n`);
  return exit.done;
};

function keyPart(call: Invocation, flag: string): string {
  const text = call.text(flag) ?? "";
  if (text === "" || settingKey.pattern.test(text)) return text;
  throw usage(`--${flag} "${shorten(text)}": no key begins like this`, `a key has ${settingKey.expected}`);
}
