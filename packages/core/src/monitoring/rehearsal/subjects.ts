/** What a rehearsal gives verdicts on: each workload that should serve. A service counts through the releases that serve it now. */
import { computeSides } from "../../delivery/application/sides.ts";
import { vmRoutes } from "../../delivery/vm-route/state.ts";
import type { World } from "../../kernel/world.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { isReady, type Workload } from "../../workloads/placement/instances.ts";
import { placements, type Placement } from "../../workloads/placement/state.ts";
import { findOwningService } from "../../workloads/workload/owned.ts";
import { wantsInstances } from "../../workloads/workload/state.ts";
import type { Availability } from "./verdicts.ts";

export interface Subject {
  /** What `uses` calls it. The two releases of a deployment share it. */
  readonly id: string;
  /** As people write it. */
  readonly name: string;
  readonly application: string;
  readonly workload: Workload;
  readonly hasRoutes: boolean;
  readonly ready: readonly Placement[];
}

/** One consequence of a loss for a subject. */
export interface Impact {
  readonly availability: Availability;
  readonly afterMs: number | null;
  readonly cause: string;
  readonly improvement: string | null;
  readonly isDownAlready?: true;
}

export function findSubject(world: World, workload: Workload): Subject | undefined {
  const { spec } = workload.row;
  if (spec.type === "job" || spec.replicas === 0 || !wantsInstances(workload.row)) return undefined;
  const ready = world.by(placements, "workload", workload.id).filter((placement) => isReady(world, placement));
  const service = findOwningService(world, workload);
  if (service === undefined)
    return {
      id: workload.id,
      name: workload.id,
      application: workload.id,
      workload,
      hasRoutes: world.countBy(vmRoutes, "workload", workload.id) > 0,
      ready,
    };

  const { running } = computeSides(world, service);
  const side = running.find((each) => each.workload === workload.id);
  const isIdleSide = ready.length === 0 && running.some((each) => each.ready.length > 0);
  if (side === undefined || isIdleSide) return undefined;
  const { id, row } = service;
  return {
    id,
    name: fullNameOf(world, id),
    application: row.application,
    workload,
    hasRoutes: side.release.routes.length > 0,
    ready,
  };
}

/** A prediction in single seconds would claim more than is known. */
const roundingMs = 5_000;

export const returns = (afterMs: number, cause: string, improvement: string | null): Impact => ({
  availability: "returns",
  afterMs: Math.ceil(afterMs / roundingMs) * roundingMs,
  cause,
  improvement,
});

const withoutTime =
  (availability: Availability) =>
  (cause: string, improvement: string | null = null): Impact => ({ availability, afterMs: null, cause, improvement });

export const serves = withoutTime("serves");
export const waits = withoutTime("waits");
export const unknown = withoutTime("unknown");
