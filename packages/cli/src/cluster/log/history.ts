import { clientOf } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { readQuery } from "../../base/terminal/stale.ts";
import { renderEntry } from "./render.ts";
import { notHeld, parseThing, storedThing } from "./thing.ts";

const pageEntries = 1_000;

/** `aether cluster history NOUN/ID`. */
export const run: Run = async (call, shell) => {
  parseThing(call.arg("thing"));
  const connection = await connect(call, shell);
  const thing = await storedThing(connection.api, call.arg("thing"), shell);
  const { noun, id } = parseThing(thing);
  let from = call.integer("from-index") ?? 1;
  let shown = 0;
  for (let left = call.integer("limit") ?? Number.MAX_SAFE_INTEGER; left > 0;) {
    const wanted = Math.min(left, pageEntries);
    const page = await clientOf(connection.api).log.history(noun, id, {
      query: { ...readQuery(call), from, limit: wanted },
    });
    if (page.first > Math.max(1, from)) {
      const hint = "aether cluster status says how far back the history reaches; aether backup list shows earlier states";
      if (shown + page.entries.length === 0)
        throw new Failure(exit.notFound, `${notHeld(page.first)}, and no later one is about ${thing}`, hint);
      shell.err(`note: ${notHeld(page.first)}\n`);
    }
    for (const entry of page.entries)
      shell.out(call.output === "json" ? `${JSON.stringify(entry)}\n` : renderEntry(entry, shell.paint, thing));
    await shell.drained();
    shown += page.entries.length;
    left -= page.entries.length;
    const last = page.entries.at(-1);
    if (last === undefined || page.entries.length < wanted) break;
    from = last.index + 1;
  }
  connection.close();
  if (shown === 0) throw new Failure(exit.notFound, `nothing is recorded of ${thing}`, "aether events shows everything");
  return exit.done;
};
