import { expect, it } from "vitest";
import { shareReads } from "./shared-reads.ts";

it("those who ask during a read share the next one, also if the first fails", async () => {
  let count = 0;
  const ask = shareReads(async (key) => (++count === 1 ? Promise.reject(new Error("away")) : `${key} ${count}`));
  const answers = await Promise.all(["a", "a", "b", "a"].map((key) => ask(key).catch(String)));
  expect([...answers, await ask("a")]).toEqual(["Error: away", "a 3", "b 2", "a 3", "a 4"]);
});
