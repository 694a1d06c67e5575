/** The changes of what a service or workload is to run: releases, files and sizes. */
import { ServiceReleased, ServiceRemoved, ServiceScaled } from "../../delivery/application/events.ts";
import { isTakenBack } from "../../delivery/application/jobs.ts";
import { services, type Service } from "../../delivery/application/state.ts";
import { findRestoredRelease } from "../../delivery/deployment/restored-release.ts";
import { DeploymentRequested } from "../../delivery/deployment/events.ts";
import { deployments, deploymentsOf, type Deployment } from "../../delivery/deployment/state.ts";
import { deploymentId, serviceOf, workloadName } from "../../delivery/release/release.ts";
import type { World } from "../../kernel/world.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { ChangedKey } from "../../metal/fleet-file/changed-keys.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { WorkloadDeclared, WorkloadRecovered, WorkloadRemoved } from "../../workloads/workload/events.ts";
import { WorkloadStaged, WorkloadStarted, WorkloadStopped } from "../../workloads/workload/events.ts";
import { changedReleaseKeys, changedSpecKeys, formatKeys } from "../../delivery/release/changed-keys.ts";
import { change, link, restoreCommand, type Explanation, type Inquiry } from "./chain.ts";
import { workTopic, type EventDefinition, type Logged } from "./history.ts";
import { historyStartOf } from "../../workloads/tenant/tenant-visibility.ts";

export interface DefinitionChange {
  /** Null if the log that was read does not reach back to it. */
  readonly index: number | null;
  readonly keys: readonly ChangedKey[];
  /** There was no definition before it. */
  readonly isFirst?: boolean;
  readonly explanation: Explanation;
}

/** The rows do not say whether a blueprint was converted from a Compose file. */
export const correctBlueprint = "correct the Compose file or blueprint, and deploy it again";

type Remedy = Pick<Explanation, "undo" | "next">;

type Definitions = readonly EventDefinition[];

/** The workload's own events. Earlier ones under its name are about another workload, which may have been another tenant's. */
export const eventsOfWorkload = <D extends Definitions>({ world, history }: Inquiry, workload: Workload, ...types: D) =>
  history.of(workTopic(workload.id), ...types).filter(({ index }) => index >= historyStartOf(world, workload));

export function eventsOfService<D extends Definitions>({ history }: Inquiry, id: string, ...types: D) {
  const [removal] = history.of(workTopic(id), ServiceRemoved);
  return history.of(workTopic(id), ...types).filter(({ index }) => index > (removal?.index ?? 0));
}

/** The change that gave the workload this template. */
export function findTemplateChange(inquiry: Inquiry, workload: Workload, template: Template): DefinitionChange | undefined {
  const { service } = workload.row.spec;
  if (service === undefined) {
    const declared = eventsOfWorkload(inquiry, workload, WorkloadDeclared);
    const hasTemplate = (each?: (typeof declared)[number]): boolean => isSameJson(each?.event.spec.template, template);
    const position = declared.findIndex((each, at) => hasTemplate(each) && !hasTemplate(declared[at + 1]));
    return describeDeclaration(inquiry, workload, declared.slice(position < 0 ? declared.length : position));
  }
  const deployment = deploymentsOf(inquiry.world, service).find(
    ({ row: { release } }) => workloadName(service, release) === workload.id && isSameJson(release.spec.template, template),
  );
  return deployment && describeRelease(inquiry, deployment);
}

/** The newest change of any key, or of the number of instances. */
export function findNewestChange(inquiry: Inquiry, workload: Workload): DefinitionChange | undefined {
  const { service: id, template } = workload.row.spec;
  if (id === undefined) return describeDeclaration(inquiry, workload, eventsOfWorkload(inquiry, workload, WorkloadDeclared));
  const service = inquiry.world.get(services, id);
  const release = findTemplateChange(inquiry, workload, template);
  const scaling = service && describeScaling(inquiry, service);
  return (scaling?.index ?? 0) > (release?.index ?? 0) ? scaling : release;
}

/** `declared` begins with the declaration to describe, and goes on with the earlier ones. */
export function describeDeclaration(
  inquiry: Inquiry,
  workload: Workload,
  [declaration, earlier]: readonly Logged<typeof WorkloadDeclared.Type>[],
): DefinitionChange | undefined {
  if (declaration === undefined) return undefined;
  const thing = `workload/${workload.id}`;
  const name = fullNameOf(inquiry.world, workload.id);
  const { index, event } = declaration;
  // The leader declares an application's job when its deployment begins. A person has staged it before.
  const staging = eventsOfWorkload(inquiry, workload, WorkloadStaged).find(
    (each) => each.index <= index && isSameJson(each.event.staged?.spec, event.spec),
  );
  const origin = staging ?? declaration;
  if (index === workload.row.created) {
    const first = change(inquiry, link(thing, `${name} was created`, declaration), origin);
    return { index, keys: [], isFirst: true, explanation: { next: "correct its file, and run it again", ...first } };
  }
  const keys = earlier === undefined ? [] : changedSpecKeys(earlier.event.spec, event.spec, inquiry.caller);
  const text = keys.length === 0 ? `${name} was changed` : `a change of ${name} set ${formatKeys(keys)}`;
  // A job of an application comes and goes with the application's releases.
  const isJob = event.spec.application !== undefined;
  const { undo, next }: Remedy = isJob ? { next: correctBlueprint } : chooseRestore(inquiry, workload, declaration);
  return { index, keys, explanation: { next, ...change(inquiry, link(thing, text, declaration), origin, undo) } };
}

/** A restore brings back the whole workload, so it is no undo after a later change of any key, or a later start. */
function chooseRestore(inquiry: Inquiry, workload: Workload, declaration: Logged<typeof WorkloadDeclared.Type>): Remedy {
  const orders = eventsOfWorkload(inquiry, workload, WorkloadStarted, WorkloadStopped, WorkloadRemoved, WorkloadRecovered);
  const firstOrder = orders.findLast(({ index }) => index > declaration.index)?.event.type;
  const wasInactive = firstOrder === WorkloadStarted.type || firstOrder === WorkloadRecovered.type;
  if (wasInactive || !isSameJson(workload.row.spec, declaration.event.spec)) {
    const name = fullNameOf(inquiry.world, workload.id);
    return { next: `${name} was changed again since: take back only this change in its file, and run that` };
  }
  return { undo: restoreCommand(inquiry, `workload/${workload.id}`, declaration), next: "run its earlier file again" };
}

function describeProgress(state: Deployment["row"]["state"]): string {
  if (state === "completed" || state === "draining") return "was deployed";
  return isTakenBack(state) ? "was tried" : "is being deployed";
}

/** When it began to serve, and when it had all visitors. */
export function spanOfRelease(row: Deployment["row"], now: number): { readonly from: number; readonly until: number } {
  const reached = (...states: readonly string[]) => row.timeline.find(({ what }) => states.includes(what))?.at;
  const until = reached("holding", "draining", "completed") ?? now;
  const from = (row.release.inPlace ? row.timeline[0]?.at : reached("shifting", "observing")) ?? until;
  return { from, until };
}

export function describeRelease(inquiry: Inquiry, { id, row }: Deployment): DefinitionChange {
  const { world } = inquiry;
  const service = world.get(services, serviceOf(id))?.row;
  const name = fullNameOf(world, serviceOf(id));
  const request = eventsOfService(inquiry, serviceOf(id), DeploymentRequested).find(({ event }) => event.id === id);
  const replaced = row.from === null ? undefined : world.get(deployments, deploymentId(serviceOf(id), row.from))?.row.release;
  // A deployment that needs no new instances, such as one with other routes, amends a release and has no row.
  const amended = eventsOfService(inquiry, serviceOf(id), ServiceReleased).find(({ event }) => event.release.number === row.from);
  const before = [amended?.event.release, replaced, service?.stable, service?.previous].find(
    (each) => each != null && each.number < row.release.number,
  );
  const keys = before == null ? [] : changedReleaseKeys(before, row.release, inquiry.caller);
  const title = `release ${row.release.number} of ${name}`;
  const restored = findRestoredRelease(world, { id, row });
  const back = restored === undefined ? "" : ` back, as in release ${restored}`;
  const changed = keys.length === 0 ? `${title} ${describeProgress(row.state)}` : `${title} changed ${formatKeys(keys)}${back}`;
  const origin = request ?? { at: row.requestedAt, actor: { name: row.by } };
  const last = link(`deployment/${id}`, changed, origin);
  const hasNothingToUndo = before == null || isTakenBack(row.state);
  const { undo, next = correctBlueprint }: Remedy = hasNothingToUndo ? {} : chooseRollback(inquiry, { id, row }, before.number);
  return {
    index: request?.index ?? null,
    keys,
    isFirst: before == null,
    explanation: { next, ...change(inquiry, last, origin, undo) },
  };
}

/** With only a service's name, `aether app rollback` and `aether deploy rollback` mean its newest deployment. */
function chooseRollback({ world }: Inquiry, { id, row }: Pick<Deployment, "id" | "row">, before: number): Remedy {
  const name = fullNameOf(world, serviceOf(id));
  const newer = deploymentsOf(world, serviceOf(id)).filter((each) => each.row.release.number > row.release.number);
  const successor = newer.find((each) => !isTakenBack(each.row.state))?.row.release.number;
  if (successor !== undefined) return { next: `release ${successor} has followed it; see: aether app status ${name}` };
  // Its undo would bring back the release that somebody has found bad.
  if (row.cause === "rollback") return { next: `it was a rollback; see: aether logs ${name}` };
  const isReleased = row.state === "completed" || row.state === "draining";
  if (!isReleased) return { undo: `aether deploy rollback ${newer.length === 0 ? name : id}` };
  if (newer.length > 0) return { undo: `aether app rollback ${name} --to ${before}` };
  return { undo: `aether app rollback ${findJointApplication(world, { id, row }) ?? name}` };
}

/** The application, if this is a part of its newest deployment, and has siblings. They may have the same bad change, such as a shared variable. */
function findJointApplication(world: World, { id, row }: Pick<Deployment, "id" | "row">): string | undefined {
  const application = world.get(services, serviceOf(id))?.row.application;
  if (application === undefined || row.together.length === 0) return undefined;
  const all = world.by(services, "application", application).flatMap((service) => deploymentsOf(world, service.id));
  return all.every((each) => each.row.requestedAt <= row.requestedAt) ? application : undefined;
}

/** The newest change of the service's size. */
export function describeScaling(inquiry: Inquiry, { id, row }: Service): DefinitionChange | undefined {
  if (row.scaled === null) return undefined;
  const [scaling, earlier] = eventsOfService(inquiry, id, ServiceScaled);
  const name = fullNameOf(inquiry.world, id);
  const origin = scaling ?? { at: row.scaled.at, actor: { name: row.scaled.by } };
  const before = earlier?.event.total ?? row.settings.instances;
  const undo = before === row.total ? undefined : `aether app scale ${name} --instances ${before}`;
  const explanation = change(
    inquiry,
    link(`app-service/${id}`, `${name} was told to scale to ${row.total}`, origin),
    origin,
    undo,
  );
  return {
    index: scaling?.index ?? null,
    keys: [],
    explanation: { next: `aether app scale ${name} --instances N`, ...explanation },
  };
}
