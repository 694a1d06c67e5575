/**
 * The commands that stop, start and restart an application or one of its services. The order of an application is queued for each service,
 * and stops.ts gives each its turn. That of one service begins at once, unless the service takes a deployment first.
 */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { supports } from "../../cluster/cluster/state.ts";
import { reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { isExclusive } from "../../workloads/placement/instances.ts";
import { blockedRestartRefusal } from "../../workloads/workload/stopped-instances.ts";
import { specRefusal } from "../../workloads/tenant/policy.ts";
import { workloads } from "../../workloads/workload/state.ts";
import * as commands from "./commands.ts";
import { ServiceOrderEnded, ServiceOrderQueued, ServiceSlotsStopped, type OrderKind } from "./events.ts";
import { withService } from "./service-rules.ts";
import { computeSides, countUnstopped } from "./sides.ts";
import { endsUpStopped, services, type Service } from "./state.ts";
import { beginOrder, findDeploymentBeforeStart, findForwardDeployment, findQueuedDeployment, usedIdsOf } from "./stops.ts";
import { titleOfDeployment } from "../../workloads/names/resolve.ts";

export const stopRules = [
  commands.StopApplication.decidedBy((world, { id }, context) => orderApplication(world, context, id, "stop")),
  commands.StartApplication.decidedBy((world, { id }, context) => orderApplication(world, context, id, "start")),
  commands.RestartApplication.decidedBy((world, { id }, context) => orderApplication(world, context, id, "restart")),
  commands.StopService.decidedBy(
    withService((service, _command, world, { actor }) => orderService(world, actor, service, "stop")),
  ),
  commands.StartService.decidedBy(
    withService((service, _command, world, { actor }) => orderService(world, actor, service, "start")),
  ),
  commands.RestartService.decidedBy(
    withService((service, _command, world, { actor }) => orderService(world, actor, service, "restart")),
  ),
];

function orderApplication(world: World, context: DecideContext, application: string, kind: OrderKind): Decision {
  const { actor } = context;
  const all = world.by(services, "application", application).filter(({ row }) => sees(actor, row.tenant) && !row.removing);
  if (all.length === 0) return reject("not_found", `there is no application ${application}`, "see: aether app list");
  const revoked = actorRefusal(world, context);
  if (revoked !== null) return revoked;
  // A restart leaves the stopped services as they are.
  const concerned = kind === "restart" ? all.filter(({ row }) => !endsUpStopped(row)) : all;
  if (concerned.length === 0) return reject("conflict", `${application} is stopped`, `first: aether app start ${application}`);
  const [refusal] = concerned.flatMap((service) => orderRefusal(world, actor, service, kind) ?? []);
  if (refusal !== undefined) return refusal;
  const events = concerned.flatMap((service) => [...queueOrder(service, kind), ...startSlots(service, kind)]);
  return { events, answer: { warnings: concerned.flatMap((service) => listWarnings(world, service, kind, concerned)) } };
}

function queueOrder({ id, row }: Service, kind: OrderKind): readonly DomainEvent[] {
  // A service that has yet to start runs anew anyway.
  if (kind === "restart") return row.isStopped === true ? [] : [ServiceOrderQueued.of(id, { kind })];
  const isStop = kind === "stop";
  if (endsUpStopped(row) === isStop) return [];
  // The opposite order has not had its turn, so it is only withdrawn.
  const isThereAlready = (row.isStopped === true) === isStop;
  return [isThereAlready ? ServiceOrderEnded.of(id, {}) : ServiceOrderQueued.of(id, { kind })];
}

function orderService(world: World, actor: Identity, service: Service, kind: OrderKind): Decision {
  const { id, row } = service;
  const name = fullNameOf(world, id);
  if (kind === "restart" && (row.isStopped === true || endsUpStopped(row)))
    return reject("conflict", `${name} is stopped`, `first: aether app start ${name}`);
  const refusal = orderRefusal(world, actor, service, kind);
  if (refusal !== null) return refusal;
  const hasWork = kind === "restart" || (row.isStopped === true) !== (kind === "stop");
  const warnings = listWarnings(world, service, kind, [service]);
  if (hasWork && kind === "start") {
    const start = planStart(world, service);
    return { events: [...start.events, ...startSlots(service, kind)], answer: { warnings: [...warnings, ...start.warnings] } };
  }
  const events = hasWork ? beginOrder(world, service, kind) : queueOrder(service, kind);
  return { events: [...events, ...startSlots(service, kind)], answer: { warnings } };
}

/** The start of a stopped service waits for its deployment, so that the earlier release does not meet a migration. */
export function planStart(world: World, service: Service): { events: readonly DomainEvent[]; warnings: readonly string[] } {
  const deployment = findForwardDeployment(world, service.id) ?? findDeploymentBeforeStart(world, service);
  if (deployment !== undefined) return { events: queueOrder(service, "start"), warnings: [] };
  const events = beginOrder(world, service, "start");
  if (findQueuedDeployment(world, service.id) === undefined) return { events, warnings: [] };
  const name = fullNameOf(world, service.id);
  return {
    events,
    warnings: [`${name} starts with its earlier release, which runs on during the jobs of its queued deployment`],
  };
}

/** A start includes the instances that were stopped one by one. */
const startSlots = ({ id, row }: Service, kind: OrderKind): readonly DomainEvent[] =>
  kind === "start" && row.stoppedSlots !== undefined ? [ServiceSlotsStopped.of(id, { slots: [] })] : [];

function orderRefusal(world: World, actor: Identity, service: Service, kind: OrderKind): Rejection | null {
  const { stable, isStopped, stoppedSlots } = service.row;
  if (kind === "stop") return isStopped === true ? null : deploymentRefusal(world, service, "with-users");
  if (kind === "start" && isStopped !== true && stoppedSlots === undefined) return null;
  // A tenant's policy may have changed since the release was deployed.
  const refusal = (stable && specRefusal(world, actor, stable.spec)) ?? startRefusal(world, service);
  if (refusal !== null || kind === "start") return refusal;
  const releases = computeSides(world, service).running.flatMap(({ workload }) => world.get(workloads, workload) ?? []);
  return releases.flatMap((release) => blockedRestartRefusal(world, release) ?? [])[0] ?? null;
}

/** The deployment of a stopped service does its part within moments, so a start waits for it and is not refused. */
export const startRefusal = (world: World, service: Service): Rejection | null =>
  service.row.isStopped === true ? null : deploymentRefusal(world, service, "alone");

/** A deployment would take instances that stop or start for a failure of its release, and roll that back. */
export function deploymentRefusal(world: World, service: Service, scope: "alone" | "with-users"): Rejection | null {
  const others = scope === "alone" ? [] : world.by(services, "application", service.row.application);
  const ofUsers = others.flatMap(({ id }) => findForwardDeployment(world, id) ?? []);
  const deployment =
    findForwardDeployment(world, service.id) ?? ofUsers.find(({ row }) => usedIdsOf(row.release.spec).includes(service.id));
  if (deployment === undefined) return null;
  const { id, row } = deployment;
  const name = fullNameOf(world, id.slice(0, id.indexOf("."))) + id.slice(id.indexOf("."));
  const hint =
    row.state === "holding" ? `end it now: aether app complete ${name}` : `take it back: aether deploy rollback ${name}`;
  return reject("conflict", `${titleOfDeployment(world, id)} is ${row.state}`, `wait for it, or ${hint}`);
}

/** `together`: the services that get the same order. */
function listWarnings(world: World, service: Service, kind: OrderKind, together: readonly Service[]): readonly string[] {
  const { id, row } = service;
  const name = fullNameOf(world, id);
  const others = world.by(services, "application", row.application).filter((one) => together.every((each) => each.id !== one.id));
  if (kind === "restart") return restartWarnings(world, service);
  if (kind === "start") {
    const lacking = others.filter((other) => endsUpStopped(other.row) && uses(service, other));
    const names = lacking.map((other) => fullNameOf(world, other.id));
    return names.map((used) => `${name} uses ${used}, which is stopped; to start it: aether app start ${used}`);
  }
  if (row.isStopped === true) return [];
  const ofUsers = others.flatMap((other) => {
    if (endsUpStopped(other.row)) return [];
    const user = fullNameOf(world, other.id);
    if (other.row.stable?.spec.template.container?.networkOf === id)
      return `${user} is in the network of ${name}, and goes down with it`;
    return uses(other, service) ? `${user} uses ${name}, and runs on` : [];
  });
  return [...belowMinimum(world, service, 0), ...ofUsers];
}

const uses = ({ row: { stable } }: Service, used: Service): boolean =>
  stable !== null && usedIdsOf(stable.spec).includes(used.id);

/** Other instances are restarted by a second placement, so that none is missing. */
export function restartWarnings(world: World, service: Service): readonly string[] {
  const spec = service.row.stable?.spec;
  if (spec === undefined) return [];
  const { kind, container, ports } = spec.template;
  const keepsFiles = kind === "container" && container?.readOnlyRoot !== true && supports(world, "keptRootDisks");
  const cannotOverlap = isExclusive(spec) || ports.length === 0 || keepsFiles;
  if (!cannotOverlap) return [];
  const warnings = belowMinimum(world, service, countUnstopped(service.row, service.row.total) - 1);
  return warnings.map((warning) => `while an instance restarts, ${warning}`);
}

/** The warning for a service that is left with `count` instances, if it has promised more. */
export function belowMinimum(world: World, { id, row }: Service, count: number): readonly string[] {
  const minimum = row.settings.minAvailable ?? 0;
  if (count >= minimum) return [];
  return [`${fullNameOf(world, id)} has ${count} of ${row.total} instances, which is below its min_available = ${minimum}`];
}
