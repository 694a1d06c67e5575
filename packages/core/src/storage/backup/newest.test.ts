import { expect, it } from "vitest";
import { findWhole } from "./newest.ts";

const whole = { bytes: null, oneMoment: true, volumes: [], missing: [], obstacle: null };
const own = { ...whole, id: "0000000a", at: 1 };
const foreign = { ...whole, id: "0000000b", at: 2, madeFor: "shop" };

it("takes another application's backup only by its id", () => {
  expect(findWhole([own, foreign], undefined, Infinity)).toBe(own);
  expect(findWhole([own, foreign], foreign.id, Infinity)).toBe(foreign);
});

it("finds a backup by the id of one volume's part, short or whole", () => {
  const set = { ...own, volumes: [{ volume: "db.0.data", backup: "b359aec7", consistency: "none" as const }] };
  for (const id of ["b359aec7", "b359aec7".repeat(8)]) expect(findWhole([foreign, set], id, Infinity)).toBe(set);
});
