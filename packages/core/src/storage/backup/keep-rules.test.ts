import { expect, it } from "vitest";
import { applyRules, listUnkept } from "./keep-rules.ts";

/** The 27th is a Sunday. */
const times = [
  "2025-12-31T23:00",
  "2026-11-30T12:00",
  "2026-12-27T23:59",
  "2026-12-28T00:00",
  "2026-12-29T10:00",
  "2026-12-29T10:59",
];
const sets = times.map((id) => ({ id, at: Date.parse(`${id}Z`), backups: new Map(), missing: [], resized: new Map() }));

it.for([
  ["last", [4, 5]],
  ["hourly", [3, 5]],
  ["daily", [3, 5]],
  ["weekly", [2, 5]],
  ["monthly", [1, 5]],
  ["yearly", [0, 5]],
] as const)("keep_%s = 2 keeps the last set of the last two periods that have one", ([rule, kept]) => {
  expect(applyRules(sets, { [rule]: 2 }).map(({ id }) => times.indexOf(id))).toEqual(kept);
});

it("removes no more than any release of restic, and nothing without a rule", () => {
  const listRemoved = (rules: object, now = Infinity) => listUnkept(sets, rules, now).map(({ id }) => times.indexOf(id));
  expect(listRemoved({ monthly: 2 })).toEqual([0, 2, 3, 4]);
  expect(listRemoved({ monthly: 2 }, Date.parse("2026-12-29T11:00Z"))).toEqual([0, 2, 3]);
  expect(listRemoved({ yearly: 3 })).toEqual([1, 2, 3, 4]);
  expect(listRemoved({})).toEqual([]);
});
