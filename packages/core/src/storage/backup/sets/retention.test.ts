import { expect, it } from "vitest";
import { applyRules } from "./retention.ts";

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
