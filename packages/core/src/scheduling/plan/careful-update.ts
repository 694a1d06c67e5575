/**
 * What the deployment of a service with volumes demands of its workload's update (docs/internals/delivery.md). Such instances
 * may form a quorum, and a bad release can damage their data, so each new instance has to prove itself before the next one stops.
 * Everything here follows from the rows, so a new leader goes on where the last one was.
 */
import { activeOf, stepOf, type DeploymentRow, isForward } from "../../delivery/deployment/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { World } from "../../kernel/world.ts";
import { holdsPrimaryRole } from "../../workloads/placement/roles.ts";
import { isUnready, type Placement, type PlacementRow } from "../../workloads/placement/state.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { wantsInstance } from "../../workloads/workload/state.ts";
import { isReady, type Instance, type Workload } from "../../workloads/placement/instances.ts";
import { findOwningService } from "../../workloads/workload/owned.ts";

export interface CarefulUpdate {
  /** A new instance must be ready for so long before the next one stops. */
  readonly healthyMs: number;
  /** How many further instances may be replaced, ready or not. The availability budget may allow fewer. */
  readonly replacementsLeft: number;
  /** When the deployment was requested. Undefined on the way back. */
  readonly requestedAt?: number;
  /** The deployment is paused, or waits at its gate. */
  readonly isWaiting: boolean;
}

/** Instances with `[peers]` form a group, also if they keep their data only in memory. */
export const isStateful = ({ template }: WorkloadSpec): boolean => template.volumes.length > 0 || template.peers !== undefined;

/** Undefined unless the workload is the release of a stateful service. */
export function findCarefulUpdate(world: World, workload: Workload, instances: readonly Instance[]): CarefulUpdate | undefined {
  const service = isStateful(workload.row.spec) ? findOwningService(world, workload) : undefined;
  if (service === undefined) return undefined;
  const deployment = activeOf(world, service.id)?.row;
  // A rollback that has missed its deadline goes on without a deployment.
  const { healthyMs } = deployment?.rollout ?? service.row.settings.rollout;
  if (deployment === undefined || !isForward(deployment.state)) {
    // The workload gets the stable template back only an entry after the rollback has begun. No instance may get the other one meanwhile.
    const { spec, earlier } = workload.row;
    const isTakenBack = earlier.length > 0 && !isSameJson(spec.template, service.row.stable?.spec.template ?? null);
    return { healthyMs, replacementsLeft: isTakenBack ? 0 : Infinity, isWaiting: false };
  }
  const wanted = instances.filter(({ inSpec, slot }) => inSpec && wantsInstance(workload.row, slot));
  const replacementsLeft = countReplacementsLeft(world, workload, wanted, deployment);
  const { requestedAt, state } = deployment;
  return { healthyMs, replacementsLeft, requestedAt, isWaiting: state === "waiting" };
}

/** Whether the deployment's step has a gate that nobody has opened yet. */
export const isGateClosed = (row: DeploymentRow): boolean => stepOf(row).gate && row.approved < row.step;

/** It fails its readiness check now, or has crashed. */
export const hasFailedOnce = (row: PlacementRow): boolean => isUnready(row) || (row.report?.state.restarts ?? 0) > 0;

/** A crash outweighs `healthy_for`, because a program may fail only some time after each start. */
const provenAfterCrashMs = 60_000;

/**
 * When a ready instance has proven its restart, which may have brought a secret with which it cannot run. The row's last change stands for
 * the time at which it became ready.
 */
export function restartProvenAt({ row, at }: Placement, healthyMs: number): number {
  // A placement that was carried over has not restarted.
  if (healthyMs === 0 || row.runOnNode !== undefined) return 0;
  return at + (hasFailedOnce(row) ? Math.max(healthyMs, provenAfterCrashMs) : healthyMs);
}

function countReplacementsLeft(world: World, workload: Workload, wanted: readonly Instance[], deployment: DeploymentRow): number {
  if (deployment.state === "waiting") return 0;
  const current = wanted.flatMap(({ active }) => active.slice(0, 1));
  const ready = current.filter((placement) => isReady(world, placement));
  const updated = current.filter(({ row }) => row.revision === workload.row.revision);
  // A bad member can make the others fail their checks, and an instance that is not ready would otherwise be replaced at once.
  // One that is ready again after a crash holds the update only for the sake of a ready old one, and the release then fails.
  const isOldOneReady = ready.some((placement) => !updated.includes(placement));
  if (updated.some((placement) => hasFailedOnce(placement.row) && (isOldOneReady || !ready.includes(placement)))) return 0;
  // Nothing is left to protect, and the first member of a quorum cannot become ready alone.
  if (ready.length === 0) return Infinity;
  if (!isGateClosed(deployment)) return Infinity;
  const isOneBetweenPlacements = wanted.some(({ active, placements }) => active.length === 0 && placements.length > 0);
  return updated.length > 0 || isOneBetweenPlacements ? 0 : 1;
}

/**
 * The order in which instances get the budget. A primary is last, so that it hands over once. An instance that has crashed is
 * first: it may be ready only until its next crash, and a rollback that began with another would then have two instances down.
 */
export function inTakeDownOrder(instances: readonly Instance[]): readonly Instance[] {
  return instances.toSorted((a, b) => rankOf(a.active[0]) - rankOf(b.active[0]));
}

function rankOf(placement: Placement | undefined): number {
  if (placement === undefined) return 0;
  const { row } = placement;
  if (holdsPrimaryRole(row)) return 1;
  return (row.report?.state.restarts ?? 0) > 0 ? -1 : 0;
}
