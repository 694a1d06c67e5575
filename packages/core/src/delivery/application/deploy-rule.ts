/**
 * `DeployApplication`: compares a blueprint with what runs. All of it is accepted, or none, and the first refusal is the answer.
 *
 * 1. The blueprint as a whole is admitted: its caller, tenant, size and stage, the service policies, and its jobs. Its names are
 *    bound to ids there, so in this file a `name` is an id. What it only words differently counts as unchanged.
 * 2. Each service is compared with its stable release, and with the deployment that is under way. A blueprint that differs from what the
 *    application's deployments under way will bring is refused, unless `replace` rolls all of these back.
 * 3. Each service is checked, also one that has not changed.
 * 4. The events are: the rollbacks, the changes of the services, and the changes of the jobs. A dry run has the same answer, and no events.
 *
 * A service of the application that the blueprint lacks is not removed. The answer lists it as `missing`.
 */
import { planCopy } from "../copies/plan.ts";
import { DeploymentRequested } from "../deployment/events.ts";
import { deploymentsOf, isSuspended, type Deployment, isForward } from "../deployment/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type DecideContext, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { chooseCheckRoute, withCheckRoute } from "../release/check-route.ts";
import type { DeclaredJob } from "../release/job.ts";
import {
  deploymentId,
  inPlaceReason,
  isSameContent,
  runsTheSame,
  workloadName,
  type Content,
  type DeclaredService,
  type ServiceRelease,
} from "../release/release.ts";
import { changedFields } from "../release/changed-fields.ts";
import { narrowGrant } from "../release/withdrawn-grant.ts";
import { stepsFault, type Rollout } from "../release/rollout.ts";
import { routePortFault } from "../release/route-ports.ts";
import { routesRefusal } from "../routing/change.ts";
import { cloudTlsRequestRefusal } from "../routing/cloud-tls.ts";
import { pathFault } from "../routing/path.ts";
import { isHttp } from "../routing/plan.ts";
import { routings } from "../routing/state.ts";
import { declareRefusal, usedNameRefusal } from "../../workloads/workload/declare.ts";
import { routeGrantRefusal } from "../../workloads/tenant/grants.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { joinFullName } from "../../workloads/names/names.ts";
import { admitBlueprint } from "./admit-blueprint.ts";
import type { BoundBlueprint, BoundService } from "./bind-blueprint.ts";
import { DeployApplication } from "./commands.ts";
import { ServiceDeclared, ServiceReleased, ServiceScaled } from "./events.ts";
import { forgottenLeftovers } from "./deployment-retention.ts";
import { admitJobs, changesJobs, planJobChanges, plannedJob, type JobChange } from "./job-changes.ts";
import { networkWarnings } from "./network-advice.ts";
import { passedDataWarnings } from "./passed-data.ts";
import { isUntried } from "./hold.ts";
import { chooseRollout, floorWarnings } from "./choose-rollout.ts";
import { numbered } from "./plan.ts";
import { listChangedValues, takeProjectValues, withValuesOf } from "./project-values.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { hasSize, sizeAfter, stableSizing } from "./resizing.ts";
import { guardWarnings, handoverHint, tlsWarnings } from "./route-advice.ts";
import { scalingRefusal } from "./scaling-refusal.ts";
import type { DeployPlan } from "./shapes.ts";
import { services, type Service, type ServiceRow } from "./state.ts";
import { abort } from "./steering-rules.ts";
import { takeOverEvents } from "./volume-binding.ts";
import { hostAccessRefusal } from "../../workloads/host-grant/refusal.ts";
import { forgetEarlierHolder } from "./reused-id.ts";
import { unlessOnlyTagIsMissing } from "../../workloads/spec/image-tag.ts";
import { countWanted, perNodeChangeRefusal } from "./per-node.ts";
import { changedImageRefusal } from "../../workloads/workload/changed-image.ts";
import { unlessOnlyVolumesAreRequired } from "../../workloads/spec/required-volumes.ts";
import { BlueprintWording } from "./blueprint-wording.ts";
import { titleOfDeployment } from "../../workloads/names/resolve.ts";

type Deploy = BoundBlueprint;

/** What the blueprint means for one service. */
interface Change {
  readonly declared: BoundService;
  /** Undefined for a new service. */
  readonly row: ServiceRow | undefined;
  /**
   * - `release`: the service needs new instances, and gets a deployment.
   * - `amend`: the stable release changes at once, in fields that need no new instances, such as its routes.
   * - `under-way`: a deployment brings this release already.
   * - `none`: the stable release is as declared.
   *
   * The settings, such as the number of instances, are no part of a release. They are applied with every action.
   */
  readonly action: DeployPlan["services"][number]["action"];
  /** Under a new number, if the action is `release`. */
  readonly release: ServiceRelease;
  readonly rollout: Rollout;
}

/** Why a service gets a release although its spec may be the same. */
type ReleaseCause = "values" | "force";

/** What the blueprint means for all its services. */
interface Comparison {
  readonly changes: readonly Change[];
  /** The deployments that are rolled back for it. */
  readonly replaced: readonly Deployment[];
  /** Deployments are under way, and bring just what the blueprint asks for. */
  readonly isRepetition: boolean;
}

export const deployRule = DeployApplication.decidedBy((world, given, context) => {
  const admitted = admitBlueprint(world, context, given);
  if ("rejected" in admitted) return admitted;
  const wording = new BlueprintWording({ world, unseal: context.unseal, newSecrets: given.newSecrets });
  const command = {
    ...admitted,
    services: admitted.services.map((each) => inWording(world, wording, each, findReleaseCause(admitted, each) !== undefined)),
  };
  const jobs = admitJobs(world, context.actor, command, wording);
  if ("rejected" in jobs) return jobs;

  // One refusal names all that the blueprint lacks, so that one command grants it.
  const templates = [...command.services.map(({ content }) => content), ...jobs].map(({ spec }) => spec.template);
  const ungranted = hostAccessRefusal(world, command.id, command.tenant ?? null, templates);
  if (ungranted !== null) return ungranted;

  const copy = planCopy(world, context, command, jobs);
  if ("rejected" in copy) return copy;

  const existing = world.by(services, "application", command.id);
  const comparison = compareBlueprint(world, command, jobs, existing);
  if ("rejected" in comparison) return comparison;
  const { changes, replaced } = comparison;
  for (const change of changes) {
    const refusal = serviceRefusal(world, context, command, change);
    if (refusal !== null) return refusal;
  }

  const jobChanges = planJobs(world, command, jobs, comparison, context.at);
  const shortfalls = changes.flatMap(({ action, declared, row }) =>
    action === "release" ? floorWarnings(world, declared, row) : [],
  );
  const comingSecrets = (given.newSecrets ?? []).map(({ path }) => path);
  const answer: DeployPlan = {
    services: changes.map((change) => showChange(world, command, change)),
    ...(jobChanges.length > 0 && { jobs: jobChanges.map(({ planned }) => planned) }),
    replaced: replaced.map(({ id }) => id),
    missing: existing.map(({ id }) => id).filter((id) => command.services.every(({ name }) => name !== id)),
    // A missing ACME server or TLS secret is only a warning, since both can be added later.
    warnings: [
      ...new Set(
        command.services.flatMap(({ content }) => [
          ...tlsWarnings(world, content, comingSecrets),
          ...guardWarnings(world, content, comingSecrets),
        ]),
      ),
      ...passedDataWarnings(world, command),
      ...networkWarnings(
        world,
        command.services.map(({ content }) => content.spec),
      ),
      ...copy.warnings,
      ...shortfalls,
    ],
    ...(shortfalls.length > 0 && { shortfalls }),
    ...copy.answer,
  };
  if (command.dryRun === true) return { events: [], answer };
  const events = [
    ...replaced.flatMap((deployment) => abort(deployment, "replaced by a newer release")),
    // A new service must not inherit the deployments that a removed service of its name has left.
    ...changes.flatMap(({ declared, row }) => (row === undefined ? forgottenLeftovers(world, declared.name) : [])),
    ...[...command.services, ...(command.jobs ?? [])].flatMap(({ name }) => forgetEarlierHolder(world, command.id, name)),
    ...takeOverEvents(world, command),
    ...changes.flatMap((change) => serviceEvents(command, change, changes)),
    ...jobChanges.flatMap((change) => change.events),
    ...copy.events,
  ];
  const values = takeProjectValues(world, command, events);
  if ("rejected" in values) return values;
  return { events: [...values, ...events, ...wording.events([...values, ...events], context)], answer };
});

function findReleaseCause(command: Deploy, { content }: BoundService): ReleaseCause | undefined {
  if (listChangedValues(command, content.spec).length > 0) return "values";
  return command.force === true ? "force" : undefined;
}

/** The service in the wording of the release that it heads for, if that is all that would give it new instances. */
function inWording(world: World, wording: BlueprintWording, declared: BoundService, force: boolean): BoundService {
  const { name, content } = declared;
  const underWay = deploymentsOf(world, name, "open").find(({ row }) => isForward(row.state))?.row.release;
  const release = force ? null : (underWay ?? world.get(services, name)?.row.stable);
  const spec = wording.choose(name, content.spec, release?.spec, (kept) => {
    if (release == null) return false;
    // Any other change replaces a deployment under way, with a release that must have the blueprint's own wording.
    const isSame = underWay === undefined ? runsTheSame : isSameContent;
    return isSame(release, comparableTo(release, { ...content, spec: kept }));
  });
  return { ...declared, content: { ...content, spec } };
}

function compareBlueprint(
  world: World,
  command: Deploy,
  jobs: readonly DeclaredJob[],
  existing: readonly Service[],
): Comparison | Rejection {
  // A deployment is under way while it still heads for its candidate. One that drains or rolls back only has to finish, and a new one is
  // queued behind it. The deployments of all the application's services count, also of those that the blueprint lacks.
  const underWay = existing.flatMap(({ id }) => deploymentsOf(world, id, "open").filter(({ row }) => isForward(row.state)));
  const changes = command.services.map((declared) => planChange(world, declared, findReleaseCause(command, declared), underWay));
  if (underWay.length === 0) return { changes, replaced: [], isRepetition: false };

  const changesRelease = changes.some(({ action }) => action === "release" || action === "amend");
  if (!changesRelease && !changesJobs(world, command, jobs)) return { changes, replaced: [], isRepetition: true };

  // A pipeline must be able to bring the fix for a suspended release, as it can after a rollback.
  const suspended = underWay.flatMap(({ id, row }) => (isSuspended(row) ? [id, ...row.together] : []));
  // An untried release has never run, so its replacement takes nothing from anybody.
  const untried = existing.flatMap((service) =>
    deploymentsOf(world, service.id, "open").filter(({ row }) => isUntried(world, service, row)),
  );
  const replaceable = [...suspended, ...untried.map(({ id }) => id)];
  const obstacle = underWay.find(({ id }) => !replaceable.includes(id));
  if (command.replace !== true && obstacle !== undefined) {
    const hint = "wait for it, or add --replace to roll it back and deploy this instead";
    return reject("conflict", `${titleOfDeployment(world, obstacle.id)} is still ${obstacle.row.state}`, hint);
  }
  // All deployments under way will be rolled back, so the services are planned again as if there were none.
  // That would also take back the values that are staged for them, unless a new release takes those over.
  const hasStagedValue = ({ name }: BoundService): boolean => world.countBy(secrets, "staged", name) > 0;
  const changesAfterRollback = command.services.map((declared) =>
    planChange(world, declared, hasStagedValue(declared) ? "values" : findReleaseCause(command, declared), []),
  );
  return { changes: changesAfterRollback, replaced: underWay, isRepetition: false };
}

function planChange(
  world: World,
  declared: BoundService,
  cause: ReleaseCause | undefined,
  underWay: readonly Deployment[],
): Change {
  const { name, content, settings } = declared;
  const row = world.get(services, name)?.row;
  if (cause !== undefined) return planRelease(world, declared, row, cause);

  const deployment = underWay.find(({ id, row: { release } }) => id === deploymentId(name, release.number))?.row;
  if (deployment !== undefined && isSameContent(deployment.release, comparableTo(deployment.release, content)))
    return { declared, row, action: "under-way", release: deployment.release, rollout: deployment.rollout };

  const stable = row?.stable ?? null;
  if (stable === null) return planRelease(world, declared, row);
  const wanted = comparableTo(stable, content);
  // Only another template, or a change of `inPlace`, needs new instances.
  if (!runsTheSame(stable, wanted)) return planRelease(world, declared, row);
  // A blueprint that returns to the stable release contradicts the service's deployment. It counts as `amend`, and so needs `replace`.
  const action = deployment === undefined && isSameContent(stable, wanted) ? "none" : "amend";
  return { declared, row, action, release: { ...wanted, number: stable.number }, rollout: settings.rollout };
}

/** The leader adds a `checkRoute` to each release. That route is copied into the blueprint's content, so that it never counts as a difference. */
function comparableTo({ spec }: ServiceRelease, content: Content): Content {
  const routed = withValuesOf(withCheckRoute(content, spec.template.checkRoute), spec.template.valuesOfRelease);
  return { ...routed, spec: unlessOnlyTagIsMissing(unlessOnlyVolumesAreRequired(routed.spec, [spec.template]), spec) };
}

function planRelease(world: World, declared: BoundService, row: ServiceRow | undefined, cause?: ReleaseCause): Change {
  const { name, content } = declared;
  const checkRoute = chooseCheckRoute(content);
  const next = numbered(world, name, withCheckRoute(content, checkRoute));
  const release = withValuesOf(next, cause === "values" ? next.number : row?.stable?.spec.template.valuesOfRelease);
  return { declared, row, action: "release", release, rollout: chooseRollout(declared, row) };
}

/** Checks the service's name, then its declaration by itself, then its release against the cluster, and last its scaling policy. */
function serviceRefusal(world: World, context: DecideContext, command: Deploy, change: Change): Rejection | null {
  const { declared, row, release } = change;
  const { name, content, settings } = declared;
  const nameConflict = nameRefusal(world, context, command, change);
  if (nameConflict !== null) return nameConflict;
  const fault = declarationFault(declared, command.tenant);
  if (fault !== undefined) return reject("invalid", `service ${name}: ${fault}`, "see docs/reference/blueprint-toml.md");

  // A tenant's new service may not take a name that a workload without a tenant uses.
  const usedName = row === undefined ? usedNameRefusal(world, context.actor, name) : null;
  const refusal = usedName ?? validateRelease(world, context, name, release, command.dryRun);
  if (refusal === null) return scalingRefusal(world, context.actor, settings, command.dryRun);
  // If another service of this application has one of the routes, a conflict gets the hint on how to hand a route over.
  const hint = refusal.reason === "conflict" ? handoverHint(world, command.id, name, content.routes) : undefined;
  return hint === undefined ? refusal : reject("conflict", refusal.message, hint);
}

/** A service shares its name with its routing, and with the workload of its releases in place. So nothing else may have that name. */
function nameRefusal(world: World, { actor }: DecideContext, command: Deploy, { declared, row }: Change): Rejection | null {
  const { name } = declared;
  if (row !== undefined && row.application !== command.id) {
    const message = sees(actor, row.tenant)
      ? `service ${name} belongs to the application ${row.application}`
      : `the name ${name} is taken`;
    return reject("conflict", message, "give the service another name");
  }
  if (row?.removing === true)
    return reject("conflict", `${name} is being removed`, "try again when aether app list no longer shows it");

  const namesake = world.get(workloads, name)?.row.spec;
  const hasForeignWorkload = namesake !== undefined && namesake.service !== name;
  const hasForeignRouting = row === undefined && world.get(routings, name) !== undefined;
  if (hasForeignWorkload || hasForeignRouting) {
    const hint = "give the service another name, or purge the workload";
    return reject("conflict", `the name ${name} is taken by a workload or a route`, hint);
  }
  // The releases of a removed service outlast it, and may be another tenant's.
  const hasForeignRelease = world.by(workloads, "service", name).some((release) => release.row.spec.tenant !== command.tenant);
  return hasForeignRelease ? reject("conflict", `the name ${name} is taken`, "give the service another name") : null;
}

/** The first thing that is wrong with the service's declaration, whatever the cluster holds. */
function declarationFault({ settings, content }: DeclaredService, tenant: string | undefined): string | undefined {
  const { spec, routes } = content;
  const { steps } = settings.rollout;
  const faultOfSteps = stepsFault(steps);
  if (faultOfSteps !== undefined) return faultOfSteps;
  const [faultOfPath] = routes.filter(isHttp).flatMap(({ path }) => pathFault(path) ?? []);
  if (faultOfPath !== undefined) return faultOfPath.message;
  if (spec.type === "job" || spec.tenant !== tenant) return "its spec must be of a service of the application's tenant";
  if ((spec.application ?? spec.before ?? spec.shortName) !== undefined) return "only a job has application and before";
  const hasOwnCount = settings.instances !== 1 || settings.minAvailable !== null || settings.scaling !== undefined;
  if (spec.type === "daemon" && hasOwnCount) return "with per_node it has no instances, min_available or scaling";
  if ((settings.minAvailable ?? 0) > settings.instances) return "min_available is above instances";
  if (routes.length > 0 && spec.template.ports.length === 0) return "it has routes, but no port";
  const [faultOfPort] = routes.flatMap((route) =>
    route.to === undefined ? [] : (routePortFault(spec.template.ports, route) ?? []),
  );
  if (faultOfPort !== undefined) return faultOfPort.message;

  // Two releases cannot run side by side if they have volumes or a fixed port, are singletons, or stay on their nodes.
  const whyInPlace = inPlaceReason(spec) ?? (content.inPlace ? "has in_place = true" : undefined);
  const isImmediateInPlace = content.inPlace && steps.length <= 1;
  if (whyInPlace === undefined || isImmediateInPlace) return undefined;
  return `it ${whyInPlace}, so only the strategy immediate can replace it, in place`;
}

/**
 * Refuses what `aether run` would refuse of the release's workload; then routes that a tenant is not granted, unless the tenant has them
 * already; then routes that are invalid or another service's. In a dry run the artifacts need not be uploaded yet.
 */
export function validateRelease(
  world: World,
  { actor }: DecideContext,
  service: string,
  release: ServiceRelease,
  isDry = false,
): Rejection | null {
  const row = world.get(services, service)?.row;
  const stableRoutes = row?.stable?.routes ?? [];
  const routing = { tenant: release.spec.tenant ?? null, routes: release.routes };
  return (
    (row && hostAccessRefusal(world, row.application, row.tenant, [release.spec.template])) ??
    (row && perNodeChangeRefusal(world, service, release)) ??
    declareRefusal(world, actor, workloadName(service, release), release.spec, isDry) ??
    changedImageRefusal(world, workloadName(service, release), release.spec) ??
    routeGrantRefusal(world, actor, release.routes, stableRoutes) ??
    routesRefusal(world, service, routing) ??
    cloudTlsRequestRefusal(world, service, routing) ??
    null
  );
}

/** A job's change goes with the new deployments. A repeated blueprint leaves the jobs as the deployments under way have staged them. */
function planJobs(
  world: World,
  command: Deploy,
  jobs: readonly DeclaredJob[],
  { changes, isRepetition }: Comparison,
  now: number,
): readonly JobChange[] {
  if (isRepetition) return jobs.map(({ name, spec }) => ({ planned: plannedJob(name, spec, "none", []), events: [] }));
  const releases = changes.filter(({ action }) => action === "release");
  const deploymentByService = new Map(releases.map((change) => [change.declared.name, deploymentOf(change)]));
  return planJobChanges(world, command, jobs, deploymentByService, now);
}

function serviceEvents(
  { id: application, tenant, stage }: Deploy,
  change: Change,
  all: readonly Change[],
): readonly DomainEvent[] {
  const { declared, row, action, release, rollout } = change;
  const { name, shortName, settings } = declared;
  const events: DomainEvent[] = [];
  const isDeclaredAlready =
    row !== undefined && row.stage === (stage ?? null) && row.shortName === shortName && isSameJson(row.settings, settings);
  if (!isDeclaredAlready)
    events.push(
      ServiceDeclared.of(name, {
        application,
        tenant: tenant ?? null,
        stage: stage ?? null,
        settings,
        ...(shortName !== undefined && { shortName }),
      }),
    );
  // A new service gets its size from its declaration.
  const size = sizeOf(change);
  if (row !== undefined && !hasSize(row, size)) events.push(ServiceScaled.of(name, { ...size, cause: "the blueprint changed" }));
  if (action === "amend") events.push(ServiceReleased.of(name, { release }));
  if (action === "release") {
    // A withdrawal holds also if this deployment is rolled back.
    const stable = row?.stable && narrowGrant(row.stable, release.spec.sharedWith);
    if (stable != null && stable !== row?.stable) events.push(ServiceReleased.of(name, { release: stable }));
    const together = all.filter((other) => other.action === "release" && other.declared !== declared).map(deploymentOf);
    events.push(DeploymentRequested.of(deploymentOf(change), { cause: "deploy", release, rollout, together }));
  }
  return events;
}

const deploymentOf = ({ declared, release }: Change): string => deploymentId(declared.name, release.number);

const candidateOfAction = { release: "new", "under-way": "under-way", amend: "none", none: "none" } as const;

/**
 * The service's size after the change. A total that somebody has scaled to stays until the blueprint's own numbers change. If a candidate
 * brings other numbers, the stable release keeps its own until it is replaced.
 */
const sizeOf = ({ row, declared, action }: Change) => sizeAfter(row, declared.settings, candidateOfAction[action]);

function showChange(world: World, command: Deploy, change: Change): DeployPlan["services"][number] {
  const { declared, row, action, release, rollout } = change;
  return {
    name: declared.name,
    fullName: joinFullName(command.id, declared.shortName ?? declared.name),
    action,
    deployment: action === "release" || action === "under-way" ? deploymentOf(change) : null,
    changes: row?.stable
      ? [...new Set([...changedFields(row.stable, release), ...listChangedValues(command, release.spec)])]
      : [],
    total: countWanted(world, declared.name, release.spec, sizeOf(change).total),
    totalBefore: row === undefined ? null : countWanted(world, declared.name, row.stable?.spec, stableSizing(row).total),
    rollout,
  };
}
