/** Tells a service that an operator's act interrupts from one that has failed. Only the first explains an outage or failed requests. */
import { isStopped, listCompanions } from "../../delivery/application/serving.ts";
import { services } from "../../delivery/application/state.ts";
import { deploymentsOf } from "../../delivery/deployment/state.ts";
import { nodeOrigin } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import {
  hasDataJustMoved,
  hasReadyInstance,
  isDown,
  isDownForWork,
  traceWork,
  wantedWorkloads,
} from "../../scheduling/workload/trace.ts";
import { isActive, isUnready, placements, workloadOf, type Placement } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";

/** For so long a change of a workload, such as a start or a new secret, explains that instances are starting. */
const startMs = 60_000;

export function isInterrupted(world: World, id: string, now: number): boolean {
  if (hasReadyInstance(world, id)) return false;
  // A stop has no end at which all would serve again.
  if (isStopped(world, id)) return isBeingRestored(world, id);
  if (traceWork(world, id, now).origin.startsWith(nodeOrigin(""))) return false;
  if (isDownForWork(world, id, now) || isBeingRestored(world, id)) return true;
  if (!isDown(world, id) || hasFault(world, id)) return false;
  // Its start may wait for that of another service.
  return listCompanions(world, id)
    .flatMap((each) => wantedWorkloads(world, each))
    .some((workload) => now - workload.at <= startMs || hasDataJustMoved(world, workload, now));
}

/** Whether an instance has used up its check's grace and failures, or has had to be restarted since it was last ordered to start. */
export const hasFault = (world: World, id: string): boolean =>
  listActive(world, id).some(
    (each) => each.row.report?.state.run === each.row.run && (isUnready(each.row) || hasCrashed(world, each)),
  );

/** `restarts` counts for a placement's whole life, so it says nothing of a start that follows a change of the workload. */
function hasCrashed(world: World, { id, row }: Placement): boolean {
  const changedAt = world.get(workloads, workloadOf(id))?.at ?? -Infinity;
  const isOrdered = row.report?.state.phase !== "restarting" && row.since - changedAt <= startMs;
  return (row.report?.state.restarts ?? 0) > 0 && !isOrdered;
}

const isBeingRestored = (world: World, id: string): boolean =>
  world.get(services, id)?.row.restored != null || deploymentsOf(world, id, "open").some(({ row }) => row.cause === "restore");

export const listActive = (world: World, service: string) =>
  world
    .by(workloads, "service", service)
    .flatMap(({ id }) => world.by(placements, "workload", id))
    .filter(({ row }) => isActive(row));
