/**
 * Decides whether a suspension may last. One client must not roll a release back, so a suspension that harms nobody waits for a person
 * without a limit. It does harm while the candidate still serves, and while it leaves an application half released.
 */
import { siblingsOf } from "../deployment/siblings.ts";
import { isSuspended } from "../deployment/state.ts";
import { isForward } from "../deployment/transitions.ts";
import type { World } from "../../kernel/world.ts";
import type { Sides } from "./sides.ts";

/** When the service's suspended deployment is rolled back. Undefined if it has none, or if that one may wait. */
export function findSuspensionDeadline(world: World, { deployment, running, split }: Sides): number | undefined {
  if (deployment === undefined || !isSuspended(deployment.row)) return undefined;
  // A release in place and a first release have no stable side that could take their traffic.
  const stillServes = running.length === 1 || (split ?? 0) > 0;
  const holdsUpSiblings = siblingsOf(world, deployment).some(({ row }) => isForward(row.state));
  if (!stillServes && !holdsUpSiblings) return undefined;
  const { since, rollout, suspension } = deployment.row;
  return Math.max(since + rollout.deadlineMs, suspension?.retriesUntil ?? 0);
}
