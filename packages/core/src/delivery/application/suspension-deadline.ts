/**
 * Decides whether a suspension may last. One client must not roll a release back, so a suspension that harms nobody waits for a person
 * without a limit. It does harm while the candidate still serves, and while it leaves an application half released.
 */
import { DeploymentStandInChanged } from "../deployment/events.ts";
import { siblingsOf } from "../deployment/siblings.ts";
import { isSuspended, type Deployment, isForward } from "../deployment/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import type { Sides } from "./sides.ts";

/** When the service's suspended deployment is rolled back. Undefined if it has none, or if that one may wait. */
export function findSuspensionDeadline(world: World, sides: Sides, now: number): number | undefined {
  const { deployment } = sides;
  if (deployment === undefined || !isSuspended(deployment.row)) return undefined;
  const holdsUpSiblings = siblingsOf(world, deployment).some(({ row }) => isForward(row.state));
  if (!holdsUpSiblings && !stillServes(sides)) return undefined;
  const { since, rollout, suspension } = deployment.row;
  // A stable instance may fail days after the suspension. A person then still gets the whole time to decide.
  const harmsSince = holdsUpSiblings ? since : (suspension?.servesSince ?? now);
  return Math.max(harmsSince + rollout.deadlineMs, suspension?.retriesUntil ?? 0);
}

/** Keeps `servesSince` of a suspended deployment current. */
export function recordStandIn({ id, row }: Deployment, sides: Sides): readonly DomainEvent[] {
  const isServing = stillServes(sides);
  const wasServing = row.suspension?.servesSince !== undefined;
  return isServing === wasServing ? [] : [DeploymentStandInChanged.of(id, { isServing })];
}

/** A release in place and a first release have no stable side that could take their traffic. */
const stillServes = ({ running, split }: Sides): boolean => running.length === 1 || (split ?? 0) > 0;
