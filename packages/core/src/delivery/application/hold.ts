/**
 * Decides what keeps a deployment in its hold, apart from time. Whatever keeps one there also keeps its siblings, so that they can follow
 * it back.
 */
import { isInDoubt, siblingsOf } from "../deployment/siblings.ts";
import { phaseOf, type Deployment, type DeploymentRow } from "../deployment/state.ts";
import type { World } from "../../kernel/world.ts";
import { serviceOf } from "../release/release.ts";
import { unreadyDeadline } from "./candidate-health.ts";
import { computeSides, type Sides } from "./sides.ts";
import { services, type Service } from "./state.ts";

/** Whether the next verdict, or a deadline of its instances, may still roll the service's deployment back. */
export function mayStillFail(world: World, { deployment, stable, candidate }: Sides): boolean {
  if (deployment === undefined || candidate === undefined) return false;
  const hasUnreadyInstance = stable !== undefined && unreadyDeadline(world, candidate, deployment.row) !== undefined;
  const isDown = candidate.ready.length === 0 && candidate.size > 0;
  return hasUnreadyInstance || isDown || isInDoubt(deployment.row);
}

/**
 * Whether a stopped application has taken the release, which no instance has run. The earlier release stays its way back until the start.
 * A first release has no way back, and a rollback or a restore returns to a release that has run.
 */
export function isUntried(world: World, { row: service }: Service, { state, cause, from }: DeploymentRow): boolean {
  if (service.isStopped !== true || service.total === 0) return false;
  if (state !== "holding" || cause !== "deploy" || from === null) return false;
  if (service.order?.kind === "start") return true;
  // One service may stay stopped for months. Its open deployment must not keep the running ones from restores and rollbacks.
  return world.by(services, "application", service.application).every(({ row }) => row.isStopped === true || row.removing);
}

/** When it and its siblings each have an instance that has run for `healthy_for`. After a start, that time lies ahead in the hold. */
export function trialEnd(world: World, deployment: Deployment): number {
  const holding = [deployment, ...siblingsOf(world, deployment)].filter(({ row }) => row.state === "holding");
  const ends = holding.map(({ id, row }) => {
    const service = world.get(services, serviceOf(id));
    const ready = (service && computeSides(world, service).candidate?.ready) ?? [];
    return ready.length === 0 ? 0 : Math.min(...ready.map(({ at }) => at)) + row.rollout.healthyMs;
  });
  return Math.max(0, ...ends);
}

/** It has done its part, and keeps its way back until all have come this far and none may still fail. */
export const waitsForSiblings = (world: World, deployment: Deployment): boolean =>
  deployment.row.state === "holding" && siblingsOf(world, deployment).some((sibling) => !isReadyToComplete(world, sibling));

function isReadyToComplete(world: World, { id, row }: Deployment): boolean {
  if (phaseOf(row) !== "holding") return row.state === "draining" || row.state === "completed";
  const service = world.get(services, serviceOf(id));
  return service === undefined || (service.row.order?.kind !== "start" && !mayStillFail(world, computeSides(world, service)));
}
