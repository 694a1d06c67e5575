/** Ends the overlap when its time is over, and advances a rotation that nobody holds up. */
import { agents } from "../../cluster/agent/state.ts";
import { disruptions } from "../../cluster/disruption/state.ts";
import type { Controller } from "../../kernel/controller.ts";
import { members } from "../../cluster/member/state.ts";
import { operators } from "../operator/state.ts";
import { sites } from "../../sites/fleet/state.ts";
import { hubs } from "../../sites/hub/state.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { AdvanceRotation, EndRotationOverlap } from "./commands.ts";
import { awaitsBudget, isHeld } from "./holders.ts";
import { overlapUntil, rotationId, rotationReceipts, rotations, runningRotation } from "./state.ts";

export const rotationController: Controller = {
  name: "rotation",
  watches: [rotations, rotationReceipts, members, agents, operators, secrets, disruptions, hubs, sites].map(({ name }) => name),
  reconcile: (world, _wakeup, now) => {
    const row = runningRotation(world);
    if (row === undefined) return [];
    if (now >= (overlapUntil(row) ?? Infinity)) return [EndRotationOverlap.of(rotationId, {})];
    return isHeld(world, row, now) || awaitsBudget(world, row)
      ? []
      : [AdvanceRotation.of(rotationId, { number: row.number, from: row.phase })];
  },
};
