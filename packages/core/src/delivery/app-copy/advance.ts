/**
 * Takes a copy through its phases. One entry both records a phase and orders its work, so a new leader repeats and skips nothing.
 *
 * | phase               | ends when                                                             | then                               |
 * |---------------------|-----------------------------------------------------------------------|------------------------------------|
 * | `preparing`         | it has its secrets and releases, and the snapshot of the present      | jobs fill its volumes              |
 * | `filling`           | all these jobs have succeeded                                         | the mask's services start, or all  |
 * | `starting-for-mask` | these are ready, or have passed their deadline                        | the mask's job starts              |
 * | `masking`           | that job has succeeded                                                | all services start                 |
 *
 * Invariant: only `ready` lifts the hold of state.ts, and nothing leads there from `failed`. A job whose row is gone counts as failed.
 */
import { isSettled } from "../../cluster/generation/state.ts";
import { nothing } from "../../kernel/command.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { decideSetSecret } from "../../workloads/secret/decide.ts";
import { WorkloadStarted, WorkloadStopped } from "../../workloads/workload/events.ts";
import { wantsInstances, workloads } from "../../workloads/workload/state.ts";
import { volumesUnder } from "../application/choose-ids.ts";
import { ServiceOrderBegun, ServiceOrderQueued } from "../application/events.ts";
import { services, type Service } from "../application/state.ts";
import { deploymentsOf } from "../deployment/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { AdvanceApplicationCopy, SetCopiedSecret } from "./commands.ts";
import { ApplicationCopyAdvanced, ApplicationCopyForgotten, faultCharsMax } from "./events.ts";
import { cancelFillings, findFillingFault, findSnapshotFault, listOpenJobs, removeOwnSnapshot, requestFillings } from "./fill.ts";
import { listPendingSecretsOf } from "./secrets.ts";
import { appCopies, type AppCopy } from "./state.ts";

type Events = readonly DomainEvent[];

export const copyController: Controller = {
  name: "app-copies",
  reconcile: (world, wakeup) =>
    reviewEach(world, wakeup, [appCopies], (id) =>
      planStep(world, id, "0".repeat(32)).length === 0 ? [] : [AdvanceApplicationCopy.of(id, {})],
    ),
};

export const advanceRules = [
  AdvanceApplicationCopy.decidedBy((world, { id }, { bits }) => ({ events: planStep(world, id, bits) })),
  SetCopiedSecret.decidedBy((world, { id, path, sealed }) => {
    const copy = world.get(appCopies, id);
    const pending = copy && listPendingSecretsOf(world, copy).find((each) => each.path === path);
    if (copy === undefined || pending === undefined) return nothing;
    if (sealed === null) return { events: fail(world, copy, `the secret ${pending.originalPath} is removed, or does not open`) };
    const decision = decideSetSecret(world, path, sealed);
    return "rejected" in decision ? { events: fail(world, copy, decision.message) } : decision;
  }),
];

/** `bits` are random, and name new jobs. */
function planStep(world: World, name: string, bits: string): Events {
  const copy = world.get(appCopies, name);
  if (copy === undefined || !isSettled(world)) return [];
  const { phase } = copy.row;
  const removals = phase === "preparing" || phase === "filling" ? [] : removeOwnSnapshot(world, copy, bits);
  if (removals.length > 0) return removals;
  if (phase === "ready" || phase === "failed") return isGone(world, copy) ? [ApplicationCopyForgotten.of(name, {})] : [];
  if (listServices(world, copy.row.services).length < copy.row.services.length) return fail(world, copy, "it was removed");
  if (phase === "preparing") return prepare(world, copy, bits);
  if (phase === "filling") return fill(world, copy);
  return runMask(world, copy);
}

function prepare(world: World, copy: AppCopy, bits: string): Events {
  const own = listServices(world, copy.row.services);
  const isDeploying = own.some(({ id }) => deploymentsOf(world, id, "open").length > 0);
  if (isDeploying || listPendingSecretsOf(world, copy).length > 0 || listOpenJobs(world, copy).length > 0) return [];
  const unreleased = own.find(({ row }) => row.stable === null);
  const fault = unreleased ? `the deployment of ${fullNameOf(world, unreleased.id)} has failed` : findSnapshotFault(world, copy);
  if (fault !== undefined) return fail(world, copy, fault);
  const requests = requestFillings(world, copy, bits);
  return [...requests, ApplicationCopyAdvanced.of(copy.id, { phase: "filling", jobs: requests.map(({ id }) => id) })];
}

function fill(world: World, copy: AppCopy): Events {
  const fault = findFillingFault(world, copy);
  if (fault !== undefined) return fail(world, copy, fault);
  if (listOpenJobs(world, copy).length > 0) return [];
  if (copy.row.mask === undefined) return becomeReady(world, copy);
  const starts = start(world, copy.row.mask.services);
  return [...starts, ApplicationCopyAdvanced.of(copy.id, { phase: "starting-for-mask" })];
}

function runMask(world: World, copy: AppCopy): Events {
  const { job: id = "", services: running = [] } = copy.row.mask ?? {};
  const job = world.get(workloads, id)?.row;
  const name = fullNameOf(world, id);
  if (copy.row.phase === "starting-for-mask") {
    if (job?.wanted !== "stopped") return fail(world, copy, `its job ${name} was changed`);
    if (listServices(world, running).some(({ row }) => row.order !== undefined)) return [];
    return [WorkloadStarted.of(id, {}), ApplicationCopyAdvanced.of(copy.id, { phase: "masking" })];
  }
  if (job?.outcome === "succeeded") return becomeReady(world, copy);
  if (job?.outcome === "failed") return fail(world, copy, "the mask has failed");
  return job?.wanted === "running" ? [] : fail(world, copy, "the mask was stopped");
}

function becomeReady(world: World, { id, row }: AppCopy): Events {
  const wanted = row.services.filter((service) => !row.stopped.includes(service));
  return [...start(world, wanted), ApplicationCopyAdvanced.of(id, { phase: "ready" })];
}

/** Each service waits for those that it uses. */
const start = (world: World, ids: readonly string[]): Events =>
  listServices(world, ids).flatMap(({ id, row }) => (row.isStopped === true ? ServiceOrderQueued.of(id, { kind: "start" }) : []));

/** Nothing goes on running with data that may be unmasked. */
function fail(world: World, copy: AppCopy, why: string): Events {
  const job = copy.row.mask?.job ?? "";
  const running = listServices(world, copy.row.services).filter(({ row }) => row.isStopped !== true || row.order !== undefined);
  const jobRow = world.get(workloads, job)?.row;
  return [
    ...cancelFillings(world, copy),
    ...running.map(({ id }) => ServiceOrderBegun.of(id, { kind: "stop" })),
    ...(jobRow !== undefined && wantsInstances(jobRow) ? [WorkloadStopped.of(job, {})] : []),
    ApplicationCopyAdvanced.of(copy.id, { phase: "failed", fault: why.slice(0, faultCharsMax).toWellFormed() }),
  ];
}

const listServices = (world: World, ids: readonly string[]): readonly Service[] =>
  ids.flatMap((id) => world.get(services, id) ?? []).filter(({ row }) => !row.removing);

/** The row outlasts the services, because its hold must cover the volumes that `app remove` keeps. */
function isGone(world: World, copy: AppCopy): boolean {
  const { services: ids, fillings } = copy.row;
  const isPurging = (id: string): boolean => world.get(workloads, id)?.row.wanted === "purged";
  if ([...ids, copy.row.mask?.job ?? ""].some(isPurging) || ids.some((id) => world.get(services, id) !== undefined)) return false;
  const hasVolumes =
    fillings.some(({ into }) => world.get(volumes, into) !== undefined) ||
    ids.some((id) => volumesUnder(world, id).length > 0) ||
    world.countBy(volumes, "keptFor", copy.id) > 0;
  return !hasVolumes && listOpenJobs(world, copy).length === 0;
}
