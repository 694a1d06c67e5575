/** `DeployApplication`: compares a blueprint with what runs. All of it is accepted, or none. */
import { featureLevelOf } from "../../cluster/cluster/state.ts";
import { DeploymentRequested, servicesMax } from "../deployment/events.ts";
import { deploymentsOf, type Deployment } from "../deployment/state.ts";
import { isForward } from "../deployment/transitions.ts";
import { underPolicies } from "../../workloads/workload/policies.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type DecideContext, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { chooseCheckRoute, withCheckRoute } from "../release/check-route.ts";
import { deploymentId, inPlaceReason, isSameContent, runsTheSame, workloadName } from "../release/release.ts";
import type { DeclaredService, ServiceRelease } from "../release/release.ts";
import { fastRollout, stepsFault, type Rollout } from "../release/rollout.ts";
import { routesRefusal } from "../routing/change.ts";
import { pathFault } from "../routing/path.ts";
import { isHttp } from "../routing/spec.ts";
import { routings } from "../routing/state.ts";
import { declareRefusal, usedNameRefusal } from "../../workloads/workload/decide.ts";
import { routeGrantRefusal } from "../../workloads/tenant/grants.ts";
import { jsonBytes } from "../../workloads/spec/rules.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { DeployApplication } from "./commands.ts";
import { ServiceDeclared, ServiceReleased, ServiceScaled } from "./events.ts";
import { forgottenLeftovers } from "./deployment-retention.ts";
import { admitJobs, changesJobs, planJobChanges, plannedJob } from "./job-changes.ts";
import { numbered } from "./plan.ts";
import { hasSize, sizeAfter, stableSizing } from "./resizing.ts";
import { handoverHint, tlsWarnings } from "./route-advice.ts";
import { scalingRefusal } from "./scaling-refusal.ts";
import type { DeployPlan } from "./shapes.ts";
import { services, type ServiceRow } from "./state.ts";
import { abort } from "./steering-rules.ts";

type Deploy = typeof DeployApplication.Type;

const clusterServicesMax = 1_000;
const tenantServicesMax = 100;
/** A blueprint's events must fit one entry. */
const blueprintBytesMax = 512 * 1024;

/**
 * What the blueprint means for one service. `action` is "release" for new instances, "amend" for a change that needs none, "under-way" if a
 * deployment already brings this release, and "none".
 */
interface Change {
  readonly declared: DeclaredService;
  readonly row: ServiceRow | undefined;
  readonly action: DeployPlan["services"][number]["action"];
  /** Under a new number, if the action is `release`. */
  readonly release: ServiceRelease;
  readonly rollout: Rollout;
}

export const deployRule = DeployApplication.decidedBy((world, given, context) => {
  const tenant = given.tenant ?? tenantOf(context.actor);
  const withTenant: Deploy =
    tenant === undefined ? given : { ...given, tenant, services: given.services.map((each) => ofTenant(each, tenant)) };
  const command =
    actorRefusal(world, context) ?? applicationRefusal(world, context, withTenant) ?? deployUnderPolicies(world, withTenant);
  if ("rejected" in command) return command;
  const jobs = admitJobs(world, context.actor, command);
  if ("rejected" in jobs) return jobs;

  const existing = world.by(services, "application", command.id);
  // The deployments that still head for their candidates. One that drains or rolls back only has to finish.
  const open = existing.flatMap(({ id }) => deploymentsOf(world, id, "open").filter(({ row }) => isForward(row.state)));
  const changesBesideOpen = command.services.map((declared) => planChange(world, declared, command.force, open));
  // Deployments are under way, and this blueprint differs from what they bring.
  const isOvertaken =
    open.length > 0 &&
    (changesBesideOpen.some(({ action }) => action === "release" || action === "amend") || changesJobs(world, command, jobs));
  if (isOvertaken && command.replace !== true)
    return reject(
      "conflict",
      `${open[0]?.id} is still ${open[0]?.row.state}`,
      "wait for it, or add --replace to roll it back and deploy this instead",
    );
  // The open deployments will be rolled back, so the services are planned again as if there were none.
  const changes = isOvertaken
    ? command.services.map((declared) => planChange(world, declared, command.force, []))
    : changesBesideOpen;
  for (const change of changes) {
    const refused =
      serviceRefusal(world, context, command, change) ??
      scalingRefusal(world, context.actor, change.declared.settings, command.dryRun);
    if (refused !== null) return refused;
  }

  const replaced = isOvertaken ? open : [];
  const released = new Map(
    changes.flatMap(({ declared: { name }, action, release }) =>
      action === "release" ? [[name, deploymentId(name, release.number)]] : [],
    ),
  );
  const jobChanges =
    open.length > 0 && !isOvertaken
      ? jobs.map(({ name, spec }) => ({ planned: plannedJob(name, spec, "none", []), events: [] }))
      : planJobChanges(world, command, jobs, released, context.at);
  const answer: DeployPlan = {
    services: changes.map(({ declared, row, action, release, rollout }) => ({
      name: declared.name,
      action,
      deployment: action === "release" || action === "under-way" ? deploymentId(declared.name, release.number) : null,
      changes: row?.stable ? changedFields(row.stable, release) : [],
      total: sizeOf({ row, declared, action }).total,
      totalBefore: row === undefined ? null : stableSizing(row).total,
      rollout,
    })),
    ...(jobChanges.length > 0 && { jobs: jobChanges.map(({ planned }) => planned) }),
    replaced: replaced.map(({ id }) => id),
    missing: existing.map(({ id }) => id).filter((id) => command.services.every(({ name }) => name !== id)),
    warnings: [...new Set(command.services.flatMap(({ content }) => tlsWarnings(world, content)))],
  };
  const events = [
    ...replaced.flatMap((each) => abort(each, "replaced by a newer release")),
    ...changes.flatMap(({ declared, row }) => (row === undefined ? forgottenLeftovers(world, declared.name) : [])),
    ...changes.flatMap((change) => planEvents(command, change, changes)),
    ...jobChanges.flatMap((change) => change.events),
  ];
  return { events: command.dryRun === true ? [] : events, answer };
});

function deployUnderPolicies(world: World, command: Deploy): Deploy | Rejection {
  const constrained: DeclaredService[] = [];
  for (const each of command.services) {
    const spec = underPolicies(world, each.content.spec);
    if ("rejected" in spec) return spec;
    constrained.push({ ...each, content: { ...each.content, spec } });
  }
  return { ...command, services: constrained };
}

const ofTenant = ({ content, ...rest }: DeclaredService, tenant: string): DeclaredService => ({
  ...rest,
  content: { ...content, spec: { ...content.spec, tenant } },
});

function planChange(world: World, declared: DeclaredService, force: boolean | undefined, open: readonly Deployment[]): Change {
  const { name, content, settings } = declared;
  const row = world.get(services, name)?.row;
  const stable = row?.stable ?? null;
  const underWay = open.find(({ id, row: { release } }) => id === deploymentId(name, release.number))?.row;
  const change = { declared, row, rollout: settings.rollout };
  // The leader adds a `checkRoute` to each release. It is copied into the blueprint's content, so that it never counts as a difference.
  const comparedWith = ({ spec }: ServiceRelease) => withCheckRoute(content, spec.template.checkRoute);
  if (force !== true && underWay !== undefined && isSameContent(underWay.release, comparedWith(underWay.release)))
    return { ...change, action: "under-way", release: underWay.release, rollout: underWay.rollout };
  if (force !== true && stable !== null && runsTheSame(stable, comparedWith(stable))) {
    const action = underWay === undefined && isSameContent(stable, comparedWith(stable)) ? "none" : "amend";
    return { ...change, action, release: { ...comparedWith(stable), number: stable.number } };
  }
  const checkRoute = featureLevelOf(world) < 6 ? undefined : chooseCheckRoute(content);
  const release = numbered(world, name, withCheckRoute(content, checkRoute));
  // Shifting traffic in steps needs a stable side beside the candidate. A first release and one in place have none, and get the fast plan.
  const isAlone = stable === null || (stable.inPlace && content.inPlace);
  return { ...change, action: "release", release, rollout: isAlone ? fastRollout(settings.rollout) : settings.rollout };
}

const candidateOfAction = { release: "new", "under-way": "under-way", amend: "none", none: "none" } as const;

const sizeOf = ({ row, declared, action }: Pick<Change, "row" | "declared" | "action">) =>
  sizeAfter(row, declared.settings, candidateOfAction[action]);

function planEvents(
  { id: application, tenant, stage }: Deploy,
  { declared, row, action, release, rollout }: Change,
  all: readonly Change[],
): readonly DomainEvent[] {
  const { name, settings } = declared;
  const events: DomainEvent[] = [];
  if (row === undefined || row.stage !== (stage ?? null) || !isSameJson(row.settings, settings))
    events.push(ServiceDeclared.of(name, { application, tenant: tenant ?? null, stage: stage ?? null, settings }));
  const size = sizeOf({ row, declared, action });
  if (row !== undefined && !hasSize(row, size)) events.push(ServiceScaled.of(name, { ...size, cause: "the blueprint changed" }));
  if (action === "amend") events.push(ServiceReleased.of(name, { release }));
  if (action !== "release") return events;
  const together = all.flatMap((other) =>
    other.action === "release" && other.declared !== declared ? [deploymentId(other.declared.name, other.release.number)] : [],
  );
  return [...events, DeploymentRequested.of(deploymentId(name, release.number), { cause: "deploy", release, rollout, together })];
}

function changedFields(from: ServiceRelease, to: ServiceRelease): readonly string[] {
  const flat = ({
    number: _number,
    spec: { template, ...spec },
    ...rest
  }: ServiceRelease): Readonly<Record<string, unknown>> => ({
    ...template,
    ...spec,
    ...rest,
  });
  const a = flat(from);
  const b = flat(to);
  return Object.keys({ ...a, ...b }).filter((key) => !isSameJson(a[key] ?? null, b[key] ?? null));
}

function applicationRefusal(
  world: World,
  { actor }: DecideContext,
  { id, tenant, stage, services: declared, jobs = [] }: Deploy,
): Rejection | null {
  if (!sees(actor, tenant))
    return reject("forbidden", `you may deploy only for tenant ${tenantOf(actor)}`, "leave the tenant out of the blueprint");
  const names = new Set(declared.map(({ name }) => name));
  if (names.size < declared.length) return reject("invalid", "two services have the same name", "give each its own");
  // A job's spec may stand in two events.
  if (jsonBytes(declared) + 2 * jsonBytes(jobs) > blueprintBytesMax)
    return reject("too_large", `a blueprint has at most ${blueprintBytesMax / 1024} KiB`, "move large files into an artifact");
  const existing = world.by(services, "application", id);
  const row = existing[0]?.row;
  if (row !== undefined && row.tenant !== (tenant ?? null))
    return reject(
      "conflict",
      sees(actor, row.tenant) ? `the tenant of ${id} cannot change` : `the name ${id} is taken`,
      "choose another name",
    );
  if (row !== undefined && row.stage !== null && stage === undefined)
    return reject("conflict", `${id} runs with the stage ${row.stage}`, `add --stage ${row.stage}`);
  const added = [...names].filter((name) => world.get(services, name) === undefined).length;
  if (added === 0) return null;
  const tooMany = (whose: string, most: number): Rejection =>
    reject("too_large", `${whose} has at most ${most} services`, "remove one first: aether app remove NAME");
  if (existing.length + added > servicesMax) return tooMany("an application", servicesMax);
  if (tenant !== undefined && world.countBy(services, "tenant", tenant) + added > tenantServicesMax)
    return tooMany("a tenant", tenantServicesMax);
  return world.count(services) + added > clusterServicesMax ? tooMany("a cluster", clusterServicesMax) : null;
}

function serviceRefusal(
  world: World,
  context: DecideContext,
  { id, tenant, dryRun }: Deploy,
  { declared, row, release }: Change,
): Rejection | null {
  const { name, settings, content } = declared;
  if (row !== undefined && row.application !== id) {
    const message = sees(context.actor, row.tenant)
      ? `service ${name} belongs to the application ${row.application}`
      : `the name ${name} is taken`;
    return reject("conflict", message, "give the service another name");
  }
  if (row?.removing === true)
    return reject("conflict", `${name} is being removed`, "try again when aether app list no longer shows it");
  const namesake = world.get(workloads, name)?.row.spec;
  if ((namesake !== undefined && namesake.service !== name) || (row === undefined && world.get(routings, name) !== undefined))
    return reject(
      "conflict",
      `the name ${name} is taken by a workload or a route`,
      "give the service another name, or purge the workload",
    );
  if (world.by(workloads, "service", name).some((each) => each.row.spec.tenant !== tenant))
    return reject("conflict", `the name ${name} is taken`, "give the service another name");
  const whyInPlace = inPlaceReason(content.spec) ?? (content.inPlace ? "has in_place = true" : undefined);
  const fault =
    stepsFault(settings.rollout.steps) ??
    content.routes.filter(isHttp).flatMap(({ path }) => pathFault(path) ?? [])[0]?.message ??
    (content.spec.type !== "service" || content.spec.tenant !== tenant
      ? "its spec must be of a service of the application's tenant"
      : undefined) ??
    ((content.spec.application ?? content.spec.before) === undefined ? undefined : "only a job has application and before") ??
    ((settings.minAvailable ?? 0) > settings.instances ? "min_available is above instances" : undefined) ??
    (content.routes.length > 0 && content.spec.template.ports.length === 0 ? "it has routes, but no port" : undefined) ??
    (whyInPlace !== undefined && (!content.inPlace || settings.rollout.steps.length > 1)
      ? `it ${whyInPlace}, so only the strategy immediate can replace it, in place`
      : undefined);
  if (fault !== undefined) return reject("invalid", `service ${name}: ${fault}`, "see docs/reference/blueprint-toml.md");
  const refusal =
    (row === undefined ? usedNameRefusal(world, context.actor, name) : null) ??
    validateRelease(world, context, name, release, dryRun);
  const hint = refusal?.reason === "conflict" ? handoverHint(world, id, name, content.routes) : undefined;
  return refusal === null || hint === undefined ? refusal : reject("conflict", refusal.message, hint);
}

/** What `aether run` would refuse of its workload, and routes that another service has. */
export const validateRelease = (
  world: World,
  { actor }: DecideContext,
  service: string,
  release: ServiceRelease,
  isDry = false,
): Rejection | null =>
  declareRefusal(world, actor, workloadName(service, release), release.spec, isDry) ??
  routeGrantRefusal(world, actor, release.routes, world.get(services, service)?.row.stable?.routes ?? []) ??
  routesRefusal(world, service, { tenant: release.spec.tenant ?? null, routes: release.routes }) ??
  null;
