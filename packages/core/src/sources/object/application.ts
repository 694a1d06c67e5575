/** An application as one object. It has no row: it is its services, their deployments under way, and its jobs. */
import * as Schema from "effect/Schema";
import { DeployApplication, deployFields, RemoveService } from "../../delivery/application/commands.ts";
import { jobsOf } from "../../delivery/application/jobs.ts";
import { services, type Service } from "../../delivery/application/state.ts";
import type { DeclaredApplication } from "../../delivery/blueprint/write.ts";
import { CopyDeclaration, everyAnswer } from "../../delivery/copies/commands.ts";
import { originOf } from "../../delivery/copies/state.ts";
import { deployments, deploymentsOf, isForward } from "../../delivery/deployment/state.ts";
import { withCheckRoute } from "../../delivery/release/check-route.ts";
import type { DeclaredJob } from "../../delivery/release/job.ts";
import { serviceOf, type ServiceRelease } from "../../delivery/release/release.ts";
import { setRouting } from "../../delivery/routing/change.ts";
import { routeText } from "../../delivery/routing/plan.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { Command } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import { isRecord } from "../../kernel/json.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { specAsWritten } from "../../workloads/names/bind.ts";
import { idOfName, shortNameOf } from "../../workloads/names/names.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { ObjectKind } from "./kind.ts";
import { withoutVolumeIds } from "../../delivery/application/volume-binding.ts";
import { Renames } from "../../delivery/rename/commands.ts";
import { findRenamedAway } from "../../delivery/rename/former-names.ts";

const declaredKeys = ["tenant", "stage", "services", "jobs", "renames", ...Object.keys(CopyDeclaration.fields)];

export const applicationKind: ObjectKind<DeclaredApplication> = {
  kind: "application",
  command: DeployApplication.type,
  spec: Schema.Struct(deployFields),
  tables: [services, deployments, workloads],
  nameOf: (world, noun, id) =>
    noun === workloads.name
      ? world.get(workloads, id)?.row.spec.application
      : world.get(services, noun === services.name ? id : serviceOf(id))?.row.application,
  names: (world) => [...new Set(Array.from(world.all(services), ({ row }) => row.application))],
  namesIn: (world, tenant) => [...new Set(world.by(services, "tenant", tenant).map(({ row }) => row.application))],
  read: readApplication,
  tenantOf: ({ tenant }) => tenant,
  declare: (name, spec, { world, actor, replace, prune, values }) => [
    // A spec from outside must not bring options such as `force`, or another `type` or `id`.
    DeployApplication.unparsed(name, {
      ...only(spec, declaredKeys),
      ...values,
      confirm: answersIn(spec),
      replace,
      prunes: prune,
    } as never),
    ...(prune ? removeServices(undeclaredServices(world, actor, name, spec)) : []),
  ],
  remove: (world, name) => removeServices(liveServices(world, name).map(({ id }) => id)),
  formerName: findFormerApplication,
  reserve: reserveRoutes,
};

const only = (spec: unknown, keys: readonly string[]): object =>
  Object.fromEntries(Object.entries(isRecord(spec) ? spec : {}).filter(([key]) => keys.includes(key)));

/** The plan turns the questions that the blueprint leaves open into warnings, and a person agrees to those. */
const answersIn = (spec: unknown): readonly unknown[] => [
  everyAnswer,
  ...(isRecord(spec) && Array.isArray(spec["confirm"]) ? (spec["confirm"] as readonly unknown[]) : []),
];

export const liveServices = (world: World, application: string): readonly Service[] =>
  world.by(services, "application", application).filter(({ row }) => !row.removing);

/** The release that the service heads for. Null after a first deployment that has failed. */
export const wantedRelease = (world: World, { id, row }: Service): ServiceRelease | null =>
  deploymentsOf(world, id, "open").find((each) => isForward(each.row.state))?.row.release ?? row.stable;

function readApplication(world: World, name: string): DeclaredApplication | undefined {
  const rows = liveServices(world, name);
  const declared = rows.flatMap((service) => {
    const release = wantedRelease(world, service);
    if (release === null) return [];
    const { number: _number, ...content } = release;
    const written = withCheckRoute({ ...content, spec: specAsWritten(withoutVolumeIds(content.spec)) }, undefined);
    return { name: service.row.shortName ?? service.id, settings: service.row.settings, content: written };
  });
  const row = rows[0]?.row;
  if (row === undefined || declared.length === 0) return undefined;
  const { tenant, stage } = row;
  const jobs = readJobs(world, row);
  return {
    ...(tenant !== null && { tenant }),
    ...(stage !== null && { stage }),
    ...originOf(row),
    services: declared,
    ...(jobs.length > 0 && { jobs }),
  };
}

/** In the order of the blueprint, in which those with `before` run. */
function readJobs(world: World, application: Service["row"]): readonly DeclaredJob[] {
  const jobs = jobsOf(world, application).map(({ id, row }) => ({
    id,
    row,
    position: (row.staged ?? row.released)?.position ?? 0,
  }));
  return jobs
    .toSorted((a, b) => a.position - b.position)
    .flatMap(({ id, row }) => {
      if (row.staged?.spec === null) return [];
      const {
        application: _application,
        shortName = id,
        ...spec
      } = specAsWritten(withoutVolumeIds(row.staged?.spec ?? row.spec));
      const before = spec.before?.map((service) => shortNameOf(world, service));
      return { name: shortName, spec: { ...spec, ...(before && { before }) } };
    });
}

const removeServices = (ids: readonly string[]): readonly Command[] => ids.map((id) => RemoveService.of(id, {}));

/** The services that `spec` does not have. It is not parsed yet; if it is wrong, its own command is refused first. */
export function undeclaredServices(world: World, actor: Identity, application: string, spec?: unknown): readonly string[] {
  const listed = isRecord(spec) && Array.isArray(spec["services"]) ? (spec["services"] as readonly unknown[]) : [];
  const renamedAway = (renamesIn(spec).parts ?? []).map(({ from }) => from);
  const isListed = (name: string): boolean =>
    renamedAway.includes(name) || listed.some((each) => isRecord(each) && each["name"] === name);
  return liveServices(world, findFormerApplication(world, actor, application, spec) ?? application).flatMap(({ id, row }) =>
    isListed(row.shortName ?? id) ? [] : id,
  );
}

/** A wrong value counts as none here. Its command is refused. */
export const renamesIn = (spec: unknown): Renames => (isRecord(spec) && isRenames(spec["renames"]) ? spec["renames"] : {});

const isRenames = Schema.is(Renames);

/** The application that `spec` would rename. One of another tenant is not renamed. */
function findFormerApplication(world: World, actor: Identity, name: string, spec: unknown): string | undefined {
  const from = renamesIn(spec).application;
  if (from === undefined || world.countBy(services, "application", name) > 0) return undefined;
  const tenant = declaredTenant(actor, spec);
  return sees(actor, tenant) && world.by(services, "application", from).some(({ row }) => row.tenant === tenant)
    ? from
    : undefined;
}

/** The services that a new application of this name had before a rename. A file from before that rename would start them again, empty. */
export function renamedAwayServices(world: World, actor: Identity, name: string, spec: unknown): readonly string[] {
  if (world.countBy(services, "application", name) > 0 || findFormerApplication(world, actor, name, spec) !== undefined)
    return [];
  return findRenamedAway(world, { name, tenant: declaredTenant(actor, spec) }).map(({ id }) => id);
}

const declaredTenant = (actor: Identity, spec: unknown): string | null =>
  isRecord(spec) && typeof spec["tenant"] === "string" ? spec["tenant"] : (tenantOf(actor) ?? null);

/** A deployment takes its routes only when it shifts traffic. Until then, two applications of one plan could both be promised the same. */
function reserveRoutes(
  world: World,
  { tenant, services: declared }: DeclaredApplication,
  application: string,
): readonly DomainEvent[] {
  return declared.flatMap(({ name, content: { routes, drain, concurrency } }) => {
    if (routes.length === 0) return [];
    const id = idOfName(world, application, name) ?? name;
    const held = world.get(routings, id)?.row.routing.routes ?? [];
    const all = [...new Map([...held, ...routes].map((route) => [routeText(route), route])).values()];
    const set = setRouting(world, id, {
      tenant: tenant ?? null,
      routes: all,
      sides: [],
      rules: [],
      sticky: null,
      drain,
      concurrency,
    });
    return "rejected" in set ? [] : set.events;
  });
}
