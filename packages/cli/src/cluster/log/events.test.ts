import { expect, it } from "vitest";
import type { Api, EntryAnswer, LinesOptions } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { show } from "./events.ts";

it("events that a lagging member cannot finish end with the index to go on from", async () => {
  const newest = [5, 3];
  const lines = async ({ onOpen, onLine }: LinesOptions): Promise<void> => {
    const last = newest.shift() ?? 0;
    onOpen?.({ "aether-index": String(last) }, "n1:7400");
    for (let index = 1; index <= last; index++) await onLine({ index } as EntryAnswer);
  };
  const all = { from: undefined, sinceMs: undefined, last: undefined, thing: undefined, follow: false };
  const shown = show({ lines } as Api, all, () => true, {} as Shell);
  await expect(shown).rejects.toMatchObject({ code: exit.notReady, hint: "for the rest: aether events --from-index 4" });
});
