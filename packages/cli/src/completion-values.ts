/** `aether __complete KIND [TYPED]`: the names that exist, one a line. Whatever goes wrong, it prints less and never fails: it runs on a TAB. */
import { eventCatalog } from "@aether/core/internal/catalog";
import type { Complete, Invocation, Run } from "./base/terminal/command.ts";
import { exit, Failure } from "./base/terminal/failure.ts";
import type { Shell } from "./base/terminal/shell.ts";
import { domains } from "./commands.ts";

export const run: Run = async (call, shell) => {
  try {
    shell.out((await completeNames(call.arg("kind"), call.args["typed"] ?? "", call, shell)).map((name) => `${name}\n`).join(""));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
  }
  return exit.done;
};

const completeNames: Complete = async (kind, typed, call, shell) => {
  if (kind === "thing") return await completeThings(typed, call, shell);
  const completion = domains.find((domain) => domain.completion?.kinds.includes(kind))?.completion;
  return completion === undefined ? [] : await (await completion.load()).complete(kind, typed, call, shell);
};

/** NOUN/ID: every noun, and after the slash the ids of those that can be listed. */
async function completeThings(typed: string, call: Invocation, shell: Shell): Promise<readonly string[]> {
  const prefixes = [...new Set(Array.from(eventCatalog.values(), ({ noun }) => `${noun}/`))];
  const prefix = prefixes.find((each) => typed.startsWith(each));
  if (prefix === undefined) return prefixes;
  const ids = await completeNames(
    prefix.slice(0, -1).replace(/^(?:fence|fencing|power)$/, "node"),
    typed.slice(prefix.length),
    call,
    shell,
  );
  return ids.map((id) => prefix + id);
}
