import { expect, it } from "vitest";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { startAfterFences } from "./start-after-fences.ts";

/** The first start fails. The fence is in each of the states for one read. Resolves with all that happens. */
async function startWith(states: readonly ("acting" | "proven")[], ageMs = 0): Promise<readonly string[]> {
  const events: string[] = [];
  const start = async (): Promise<void> => {
    events.push("start");
    if (events.length === 1) throw new Failure(exit.failed, "n1 was switched off", "");
  };
  const readFences = async () => {
    const state = states[events.length - 1];
    if (state === undefined) throw new Error("no quorum");
    events.push(state);
    return [{ node: "n1", state, since: Date.now() - ageMs }];
  };
  await startAfterFences(start, { readFences, report: () => undefined, withinMs: 10_000 });
  return events;
}

it("starts a node again when the fence that has switched it off is proven", async () => {
  expect(await startWith(["acting", "acting", "proven"])).toEqual(["start", "acting", "acting", "proven", "start"]);
  expect(await startWith(["proven", "proven"])).toEqual(["start", "proven", "proven", "start"]);
});

it("reports the failure of a start that no fence has met", async () => {
  await expect(startWith(["proven"], 60_000)).rejects.toThrow("n1 was switched off");
  await expect(startWith([])).rejects.toThrow("n1 was switched off");
});
