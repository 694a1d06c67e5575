/** Ends the overlap when its time is over, and advances a rotation that nobody holds up. */
import type { Controller } from "../../kernel/controller.ts";
import { AdvanceRotation, EndRotationOverlap } from "./commands.ts";
import { awaitsBudget, isHeld } from "./holders.ts";
import { overlapUntil, rotationId, runningRotation } from "./state.ts";

export const rotationController: Controller = {
  name: "rotation",
  reconcile: (world, _wakeup, now) => {
    const row = runningRotation(world);
    if (row === undefined) return [];
    if (now >= (overlapUntil(row) ?? Infinity)) return [EndRotationOverlap.of(rotationId, {})];
    return isHeld(world, row, now) || awaitsBudget(world, row)
      ? []
      : [AdvanceRotation.of(rotationId, { number: row.number, from: row.phase })];
  },
};
