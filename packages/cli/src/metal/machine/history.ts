import type { EntryAnswer } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import { poll } from "../../base/context/poll.ts";
import { newestEntries } from "../../base/history/newest-entries.ts";
import type { Run } from "../../base/terminal/command.ts";
import { Failure, usage } from "../../base/terminal/failure.ts";
import { readMachine } from "./api.ts";
import { statusText } from "./text.ts";
import { Timeline, timelineHead } from "./timeline.ts";

/** `aether machine history MACHINE`, also of one that was forgotten. With `-o json`, one entry a line. */
export const run: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const count = call.integer("limit") ?? 200;
    if (count < 1) throw usage("--limit must be at least 1", "for example --limit 20");
    const found = await readMachine(api, call.arg("machine")).catch((error: unknown) => {
      if (error instanceof Failure && error.reason === "not_found") return error;
      throw error;
    });
    const name = found instanceof Failure ? call.arg("machine").toLowerCase() : found.name;
    const entries = await newestEntries(api, "machine", name, count);
    if (found instanceof Failure && entries.length === 0) throw found;
    const timeline = new Timeline(name);
    const print = (one: EntryAnswer): void => {
      const { entry, text } = timeline.describe(one);
      shell.out(call.output === "json" ? `${JSON.stringify(entry)}\n` : text);
    };
    if (entries.length === count) shell.err(`note: these are the newest ${count} entries; --limit N shows more\n`);
    if (call.output !== "json") shell.out(timelineHead);
    for (const entry of entries) print(entry);
    if (call.switched("watch"))
      for await (const { now } of poll(shell, () => timeline.readNewEntries(api))) for (const entry of now) print(entry);
    if (!(found instanceof Failure) && found.waits !== null) shell.err(`${statusText(found)}\n`);
  });
