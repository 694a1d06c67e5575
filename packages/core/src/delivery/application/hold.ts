/**
 * Decides what keeps a deployment in its hold, apart from time. Whatever keeps one there also keeps its siblings, so that they can follow
 * it back.
 */
import { isInDoubt, siblingsOf } from "../deployment/siblings.ts";
import { phaseOf, type Deployment } from "../deployment/state.ts";
import type { World } from "../../kernel/world.ts";
import { serviceOf } from "../release/release.ts";
import { unreadyDeadline } from "./candidate-health.ts";
import { computeSides, type Sides } from "./sides.ts";
import { services } from "./state.ts";

/** Whether the next verdict, or a deadline of its instances, may still roll the service's deployment back. */
export function mayStillFail({ deployment, stable, candidate }: Sides): boolean {
  if (deployment === undefined || candidate === undefined) return false;
  const hasUnreadyInstance = stable !== undefined && unreadyDeadline(candidate, deployment.row) !== undefined;
  const isDown = candidate.ready.length === 0 && candidate.size > 0;
  return hasUnreadyInstance || isDown || isInDoubt(deployment.row);
}

/** It has done its part, and keeps its way back until all have come this far and none may still fail. */
export const waitsForSiblings = (world: World, deployment: Deployment): boolean =>
  deployment.row.state === "holding" && siblingsOf(world, deployment).some((sibling) => !isReadyToComplete(world, sibling));

function isReadyToComplete(world: World, { id, row }: Deployment): boolean {
  if (phaseOf(row) !== "holding") return row.state === "draining" || row.state === "completed";
  const service = world.get(services, serviceOf(id));
  return service === undefined || !mayStillFail(computeSides(world, service));
}
