/** An application's jobs while its services are released (docs/internals/delivery.md). */
import { deployments, type Deployment } from "../deployment/state.ts";
import type { State } from "../deployment/transitions.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { placements } from "../../workloads/placement/state.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import {
  WorkloadReleased,
  WorkloadRemoved,
  WorkloadStaged,
  WorkloadStarted,
  WorkloadStopped,
} from "../../workloads/workload/events.ts";
import type { Staged } from "../../workloads/workload/events.ts";
import { eventsTo } from "../../workloads/workload/restore.ts";
import { wantsInstances, workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { services, type ServiceRow } from "./state.ts";

type Application = Pick<ServiceRow, "application" | "tenant">;

/** The application's jobs, including removed ones. Another tenant may have had the application's name before. */
export const allJobsOf = (world: World, { application, tenant }: Application): readonly Workload[] =>
  world.by(workloads, "application", application).filter(({ row }) => (row.spec.tenant ?? null) === tenant);

export const jobsOf = (world: World, owner: Application): readonly Workload[] =>
  allJobsOf(world, owner).filter(({ row }) => !isRemoved(row.wanted));

export const isTakenBack = (state: State): boolean => ["rolling-back", "rolled-back", "failed", "cancelled"].includes(state);

/** A removed service's numbers are used again, so an id alone does not name a deployment. */
const deploymentsIn = (world: World, { deployments: ids, at }: Pick<Staged, "deployments" | "at">): readonly Deployment[] =>
  ids.flatMap((id) => world.get(deployments, id) ?? []).filter(({ row }) => row.requestedAt === at);

export const isBusy = (world: World, { id, row }: Workload): boolean =>
  wantsInstances(row) || world.by(placements, "workload", id).some((each) => each.row.ended === null);

/** Whether a program of its current run has been started. */
export const hasBegun = (world: World, { id, row }: Workload): boolean =>
  world
    .by(placements, "workload", id)
    .some(
      ({ row: { run, report } }) => run === row.run && report !== null && !["starting", "refused"].includes(report.state.phase),
    );

/** Whether the staged job must run before its deployments may begin. A staged spec is one that waits to become the job's own. */
export const holdsBack = ({ spec, deployments: ids }: Staged): boolean => spec?.before !== undefined && ids.length > 0;

/** What follows for the jobs from the state of the services. A job that holds a release back is started by `findJobGate`. */
export function planJobEvents(world: World, owner: Application): readonly DomainEvent[] {
  const jobs = allJobsOf(world, owner);
  if (jobs.length === 0) return [];
  if (world.by(services, "application", owner.application).every(({ row }) => row.removing))
    return jobs.flatMap(({ id, row }) => (isRemoved(row.wanted) ? [] : WorkloadRemoved.of(id, {})));
  return jobs.flatMap((job) => (isLeftOver(world, job) ? [WorkloadStopped.of(job.id, {})] : settled(world, job)));
}

/** Activates a job's staged spec once its deployments are stable, or drops it if one of them was taken back. */
function settled(world: World, job: Workload): readonly DomainEvent[] {
  const { staged } = job.row;
  if (staged === undefined) return [];
  const states = deploymentsIn(world, staged).map(({ row }) => row.state);
  // A queued deployment must still find the job that it waits for.
  if (states.includes("queued")) return [];
  if (states.length < staged.deployments.length || states.some(isTakenBack) || job.row.wanted === "purged")
    return [WorkloadStaged.of(job.id, { staged: null })];
  const isStable = states.every((state) => state === "draining" || state === "completed");
  return isStable && !(staged.spec?.before !== undefined && isBusy(world, job)) ? activateStagedJob(job, staged) : [];
}

/**
 * Whether the job has not begun and its release was cancelled. A job that has begun runs to its end: half a migration is worse than a whole
 * one.
 */
function isLeftOver(world: World, job: Workload): boolean {
  const { spec, released, since } = job.row;
  if (spec.before === undefined || released === undefined || !wantsInstances(job.row) || hasBegun(world, job)) return false;
  // A run that a person has started since then stays.
  return deploymentsIn(world, released).some(({ row }) => row.state === "cancelled" && row.since >= since);
}

/** Makes the staged spec the job's own. In one entry with the start, so that no new leader starts it again. */
export function activateStagedJob({ id, row }: Workload, staged: Staged): readonly DomainEvent[] {
  const { spec, deployments: ids, at, position } = staged;
  const previous = ids.length > 0 && row.wanted === "running" && row.spec.schedule !== undefined ? row.spec : null;
  const noted = WorkloadReleased.of(id, { deployments: ids, at, position, previous });
  if (spec === null) return isRemoved(row.wanted) ? [noted] : [noted, WorkloadRemoved.of(id, {})];
  const runs = spec.before === undefined || holdsBack(staged);
  const again = holdsBack(staged) && row.wanted === "running" ? [WorkloadStarted.of(id, {})] : [];
  return [noted, ...eventsTo(id, row, { spec, state: runs ? "running" : "stopped" }), ...again];
}
