import { expect, it } from "vitest";
import { formatPlan } from "./drain.ts";

it("a dry run says that the drain would end the undo of a restore", () => {
  const leftBehind = [{ volume: "db.0.data", snapshot: "before-restore-0000000a", keptUntil: 0 }];
  const move = { volumes: [{ id: "db.0.data", sizeBytes: 1 }], users: ["db.0"], to: "n2", leftBehind };
  expect(formatPlan("n1", { steps: [], volumeMoves: [move] }, false)).toMatch(
    /can be undone until .*, but not after a migration/,
  );
});
