/**
 * Decides from when a stage is measured. A service that takes a release while it is stopped gives all traffic to a candidate without
 * instances. The entrances count each request as that candidate's error, which says nothing about the release. The same holds while an
 * order keeps a candidate's instances down: a restart for a changed secret, a move to another node, or scaling to 0.
 */
import type { DomainEvent } from "../../kernel/event.ts";
import { isActive, type Placement } from "../../workloads/placement/state.ts";
import { DeploymentStageInterrupted } from "../deployment/events.ts";
import { isInDoubt } from "../deployment/siblings.ts";
import { isWithheld, phaseOf, type Deployment, type DeploymentRow } from "../deployment/state.ts";
import type { World } from "../../kernel/world.ts";
import { serviceOf } from "../release/release.ts";
import { whole } from "../release/rollout.ts";
import { isConfirmed } from "../routing/confirmation.ts";
import { computeSides, hasAllTraffic, type Side } from "./sides.ts";
import { services, type Service } from "./state.ts";

/** Whether the stage must not get its baseline yet. It has no verdict until then, and earlier requests never count. */
export function awaitsInstances(world: World, { id, row }: Deployment): boolean {
  // An earlier step ends only by a verdict, so it is always measured.
  if (row.stage?.baseline !== null || row.split !== whole) return false;
  const service = world.get(services, serviceOf(id));
  const candidate = service && computeSides(world, service).candidate;
  if (service === undefined || candidate === undefined) return false;
  // The stored routing may still list an instance that has just been ordered down.
  if (candidate.ready.length === 0) return true;
  if (row.release.routes.length === 0) return false;
  // An entrance turns visitors away until it has learnt of the started instances. A late entrance must not delay the verdicts of a shift.
  const isEntranceBehind = phaseOf(row) === "holding" && !isConfirmed(world, service.id);
  return isEntranceBehind || !hasAllTraffic(world, service, candidate);
}

/**
 * Drops the stage's baseline when an order leaves the candidate without instances. Undefined if the stage goes on as it is.
 * `leaving`: the placements that the routing drops, because an order is about to take them down.
 */
export function interruptStage(
  service: Service,
  { id, row }: Deployment,
  candidate: Side,
  leaving: readonly string[],
): readonly DomainEvent[] | undefined {
  if (row.stage?.interruptedAt !== undefined || !mayBeInterrupted(service, row)) return undefined;
  const { ready, size, placements } = candidate;
  const isDownByOrder =
    ready.length === 0 ? size === 0 || placements.some(obeysOrder) : ready.every((placement) => leaving.includes(placement.id));
  return isDownByOrder ? [DeploymentStageInterrupted.of(id, {})] : undefined;
}

export function mayBeInterrupted(service: Service, row: DeploymentRow): boolean {
  if (row.stage === null || row.split !== whole) return false;
  // A stopped service has not been measured yet, and its start has a deadline of its own.
  if (service.row.isStopped === true) return false;
  // An order must not clear a candidate that the next verdict may roll back.
  return !isInDoubt(row) && !isWithheld(row);
}

/** Whether it stops for a move, or has a restart before it. */
function obeysOrder({ row }: Placement): boolean {
  if (row.stop === "moved") return row.ended === null;
  return isActive(row) && row.report !== null && row.report.state.run !== row.run;
}

/** Since when the candidate can have had requests in this stage. That is later than the stage's start if the service was stopped then. */
export function measuredSince(world: World, { id, row }: Deployment): number {
  const service = world.get(services, serviceOf(id));
  const ready = (service && computeSides(world, service).candidate?.ready) ?? [];
  const firstReadyAt = ready.length === 0 ? 0 : Math.min(...ready.map(({ at }) => at));
  return Math.max(row.stage?.since ?? 0, firstReadyAt);
}
