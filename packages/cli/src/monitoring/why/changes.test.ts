import { expect, it } from "vitest";
import { formatChanges } from "./changes.ts";

it.each([
  ["where it was asked to", 8_000, "00:00:08"],
  ["with the log, if that begins later", 0, "00:00:05"],
])("the range of a comparison begins %s", (_where, askedFrom, start) => {
  const answer = { from: { index: 4, at: 5_000 }, to: { index: 9, at: 20_000 }, isCompacted: false, changes: [], count: 0 };
  expect(formatChanges(answer, askedFrom)).toEqual([
    `no changes from 1970-01-01 ${start} (entry 4) to 1970-01-01 00:00:20 (entry 9)`,
  ]);
});

it("a deployment is not written like an instance", () => {
  const moment = { index: 4, at: 5_000 };
  const added = {
    noun: "deployment",
    id: "web.2",
    name: "shop/web.2",
    action: "add",
    keys: [],
    keyCount: 0,
    last: null,
  } as const;
  const [line] = formatChanges({ from: moment, to: moment, isCompacted: false, changes: [added], count: 1 }, 0);
  expect(line).toBe("+ release 2 of shop/web");
});
