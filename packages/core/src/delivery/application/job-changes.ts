/**
 * What a blueprint, or a return to an earlier release, changes of an application's jobs. A job runs on a schedule, or once `before` the
 * releases of some services. A change that comes with deployments is *staged*: it waits in the job's row, and jobs.ts activates or drops it
 * as they go. A staged spec of null removes the job.
 */
import { underPolicies } from "../../workloads/workload/policies.ts";
import { deployments } from "../deployment/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { heldBy, jobFaults, type DeclaredJob } from "../release/job.ts";
import { deploymentId, type DeclaredService } from "../release/release.ts";
import { joinFullName } from "../../workloads/names/names.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { declareRefusal } from "../../workloads/workload/declare.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { WorkloadStaged } from "../../workloads/workload/events.ts";
import { eventsTo } from "../../workloads/workload/restore.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import type { DeployApplication } from "./commands.ts";
import { allJobsOf, isBusy, jobsOf, activateStagedJob } from "./jobs.ts";
import type { JobPlanned } from "./shapes.ts";
import { services, type Service } from "./state.ts";
import { unlessOnlyTagIsMissing } from "../../workloads/spec/image-tag.ts";
import type { BlueprintWording } from "./blueprint-wording.ts";

type Deploy = typeof DeployApplication.Type;

/** The blueprint's jobs as they will be stored. */
export function admitJobs(
  world: World,
  actor: Identity,
  command: Deploy,
  wording: BlueprintWording,
): readonly DeclaredJob[] | Rejection {
  const { id: application, tenant, jobs = [], dryRun } = command;
  const [fault] = jobFaults(jobs, command.services);
  if (fault !== undefined) return reject("invalid", fault.message, fault.hint);
  const own = new Set(jobsOf(world, { application, tenant: tenant ?? null }).map(({ id }) => id));
  const admitted: DeclaredJob[] = [];
  for (const { name, spec: given } of jobs) {
    const spec = underPolicies(world, { ...given, ...(tenant !== undefined && { tenant }), application });
    if ("rejected" in spec) return spec;
    if (spec.type !== "job" || spec.tenant !== tenant || spec.service !== undefined)
      return reject(
        "invalid",
        `job ${name}: its spec must be of a job of the application's tenant`,
        "see docs/reference/blueprint-toml.md",
      );
    const row = world.get(workloads, name)?.row;
    if (world.get(services, name) !== undefined || (row !== undefined && !own.has(name) && !isRemoved(row.wanted)))
      return reject(
        "conflict",
        `the name ${name} is taken`,
        `give the job another name; or, to take over a job of yours with its volumes, first: aether workload remove ${name}`,
      );
    const refusal = declareRefusal(world, actor, name, spec, dryRun);
    if (refusal !== null) return refusal;
    const stored = own.has(name) ? (row?.staged?.spec ?? row?.spec) : undefined;
    const worded = wording.choose(name, spec, stored, (kept) => isSameJson(unlessOnlyTagIsMissing(kept, stored), stored));
    admitted.push({ name, spec: unlessOnlyTagIsMissing(worded, row?.staged?.spec ?? row?.spec) });
  }
  return admitted;
}

/** Whether the blueprint's jobs differ from what the deployments under way will bring. */
export function changesJobs(world: World, { id, tenant }: Deploy, jobs: readonly DeclaredJob[]): boolean {
  const coming = jobsOf(world, { application: id, tenant: tenant ?? null }).flatMap(({ id: name, row: { staged, spec } }) =>
    staged?.spec === null ? [] : [[name, staged?.spec ?? spec]],
  );
  return !isSameJson(Object.fromEntries(coming), Object.fromEntries(jobs.map(({ name, spec }) => [name, spec])));
}

export interface JobChange {
  readonly planned: JobPlanned;
  readonly events: readonly DomainEvent[];
}

/** `released`: the deployment of each service that gets one, all requested `at` this time. */
export function planJobChanges(
  world: World,
  { id: application, tenant, services: declared }: Deploy,
  jobs: readonly DeclaredJob[],
  released: ReadonlyMap<string, string>,
  at: number,
): readonly JobChange[] {
  const all = [...released.values()];
  const releasedServices: readonly DeclaredService[] = declared.filter(({ name }) => released.has(name));
  const kept = jobs.map(({ name, spec }, position): JobChange => {
    const job = world.get(workloads, name);
    // A scheduled job changes with all of the deployments. A job with `before` goes with those that wait for it.
    const ids = spec.before === undefined ? all : [...heldBy(spec, releasedServices)].flatMap((each) => released.get(each) ?? []);
    const isNew = job === undefined || isRemoved(job.row.wanted);
    const isSame = !isNew && isSameJson(job.row.spec, spec) && (spec.before !== undefined || job.row.wanted === "running");
    const runs = spec.before !== undefined && ids.length > 0;
    const actionIfExisting = isSame ? "none" : "update";
    const actionIfNotRun = isNew ? "add" : actionIfExisting;
    const planned = plannedJob(name, spec, runs ? "run" : actionIfNotRun, isSame && !runs ? [] : ids);
    if (planned.action === "none")
      return { planned, events: job?.row.staged === undefined ? [] : [WorkloadStaged.of(name, { staged: null })] };
    const staged = { spec, deployments: ids, at, position };
    if (!isNew) return { planned, events: stageOrActivate(world, job, staged) };
    // A new job is there at once, so that its name is taken; it starts with its release.
    const starts = ids.length === 0 && spec.before === undefined;
    const made = eventsTo(name, job?.row, { spec, state: starts ? "running" : "stopped" });
    return { planned, events: [...made, WorkloadStaged.of(name, { staged: ids.length === 0 ? null : staged })] };
  });
  const removed = jobsOf(world, { application, tenant: tenant ?? null })
    .filter(({ id }) => jobs.every(({ name }) => name !== id))
    .map((job) => ({
      planned: plannedJob(job.id, job.row.spec, "remove", all),
      events: stageOrActivate(world, job, { spec: null, deployments: all, at, position: 0 }),
    }));
  return [...kept, ...removed];
}

export const plannedJob = (
  name: string,
  { schedule, before = [], application = "", shortName = name }: WorkloadSpec,
  action: JobPlanned["action"],
  ids: readonly string[],
): JobPlanned => ({
  name,
  fullName: joinFullName(application, shortName),
  action,
  schedule: schedule?.cron ?? null,
  before,
  deployments: ids,
});

/** The change takes effect at once, unless it has deployments to wait for, or the job has `before` and an earlier run has not ended. */
function stageOrActivate(world: World, job: Workload, staged: Parameters<typeof activateStagedJob>[1]): readonly DomainEvent[] {
  const waits = staged.deployments.length > 0 || (staged.spec?.before !== undefined && isBusy(world, job));
  return waits ? [WorkloadStaged.of(job.id, { staged })] : activateStagedJob(job, staged);
}

/** The scheduled jobs that the service's stable release has changed or removed go back with `deployment`. No job runs before it. */
export function revertJobs(
  world: World,
  actor: Identity,
  { id, row }: Pick<Service, "id" | "row">,
  deployment: string,
  at: number,
): readonly DomainEvent[] | Rejection {
  const stable = world.get(deployments, deploymentId(id, row.stable?.number ?? 0));
  const events: DomainEvent[] = [];
  for (const job of allJobsOf(world, row)) {
    const { released, staged, wanted } = job.row;
    // `released` records which deployments brought the job's spec, and the spec that it had before.
    if (released?.previous == null || staged !== undefined || wanted === "purged") continue;
    if (released.at !== stable?.row.requestedAt || !released.deployments.includes(stable.id)) continue;
    const refusal = declareRefusal(world, actor, job.id, released.previous);
    if (refusal !== null) return refusal;
    events.push(WorkloadStaged.of(job.id, { staged: { spec: released.previous, deployments: [deployment], at, position: 0 } }));
  }
  return events;
}
