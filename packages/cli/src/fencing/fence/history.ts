import type { EntryAnswer } from "../../base/context/api.ts";
import { fenceStepText } from "../../base/history/fence-text.ts";
import { newestEntries } from "../../base/history/newest-entries.ts";
import { renderSteps } from "../../base/history/steps-table.ts";
import type { Run } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import { readFence, withNode } from "./api.ts";

/** `aether fence history NODE`, also of a node that is gone. With `-o json`, one entry a line. */
export const run: Run = (call, shell) =>
  withNode(call, shell, async (api, node) => {
    const count = call.integer("limit") ?? 100;
    if (count < 1) throw usage("--limit must be at least 1", "for example --limit 20");
    const read = (noun: string) => newestEntries(api, noun, node, count);
    const own = (entry: EntryAnswer): EntryAnswer => ({ ...entry, events: entry.events.filter(({ id }) => id === node) });
    const entries = (await Promise.all(["fence", "fencing", "power"].map(read)))
      .flat()
      .toSorted((a, b) => a.index - b.index)
      .slice(-count)
      .map(own);
    if (entries.length === 0) {
      await readFence(api, node);
      return shell.err(`the log holds no fence of ${node}\n`);
    }
    if (entries.length === count) shell.err(`note: these are the newest ${count} entries; --limit N shows more\n`);
    const steps = entries.flatMap((entry) =>
      entry.events.map((event) => ({ entry, text: fenceStepText(event, entry) ?? event.type })),
    );
    shell.out(
      call.output === "json" ? entries.map((entry) => `${JSON.stringify(entry)}\n`).join("") : renderSteps(steps, shell.columns),
    );
  });
