import { expect, it } from "vitest";
import { findUndoingSet, findWhole } from "./newest.ts";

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

it("blames a restore for the lack of a backup only if the newest was asked for", () => {
  const volumes = ["db.0.data", "uploads"].map((volume) => ({ volume, backup: "b359aec7", consistency: "none" as const }));
  const halfReplaced = { ...own, volumes, replaced: ["uploads"] };
  expect(findUndoingSet([halfReplaced, foreign], undefined, Infinity)).toBe(halfReplaced);
  expect(findUndoingSet([halfReplaced], undefined, halfReplaced.at - 1)).toBeUndefined();
  expect(findUndoingSet([own], undefined, Infinity)).toBeUndefined();
});
