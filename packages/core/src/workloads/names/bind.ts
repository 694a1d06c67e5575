/**
 * What the names in a file's `uses` and `from` mean (docs/internals/delivery.md).
 *
 * A full name means that application's service, and else what it meant before, as after a rename. A short name means the first of:
 * 1. the application's own service or job;
 * 2. what it meant at the last declaration, so that a later namesake changes nothing;
 * 3. the tenant's workload of that name, which has no other name to be reached by;
 * 4. the tenant's only service of that name. Several are refused;
 * 5. the id that it spells, which may come to exist later.
 *
 * `db-primary` in `uses` means the role `primary` of what `db` means. A service of that very name wins, unless only `db` is the
 * application's own.
 */
import { services } from "../../delivery/application/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { asWritten, listNames, withBindings, writtenName, type BoundKey, type NameBinding } from "../spec/bindings.ts";
import { roleAddressId, roleOfUsed } from "../spec/roles.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import { workloads } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import { findOwner, isSharedWith, mayUse } from "./grant.ts";
import { keptNamesIn } from "./kept.ts";
import { findByShortName, joinFullName, scopedNameOf, scopedNamesIn, splitFullName, type ScopedName } from "./names.ts";
import { listRoles, splitRoleName } from "./roles.ts";

/** Where a file is declared. */
export interface Scope {
  readonly tenant: string | null;
  /** The templates of earlier declarations, the nearest first. */
  readonly earlier: readonly Template[];
  readonly application?: {
    readonly name: string;
    /** The id of each of its services and jobs, also of those that the blueprint is about to add. */
    readonly ids: ReadonlyMap<string, string>;
    /** The name of the service or job that is declared. */
    readonly declared: string;
    /** The roles that the blueprint gives to each of its services, by id. */
    readonly roles: ReadonlyMap<string, readonly string[]>;
    readonly peerGroupOf: (written: string) => string;
  };
}

/** `subject` begins a refusal, such as "service web". A spec that is bound already is bound again from what its file wrote. */
export function bindSpec(world: World, scope: Scope, subject: string, spec: WorkloadSpec): WorkloadSpec | Rejection {
  const written = asWritten(spec.template);
  // A spec that was read from the cluster, such as a clone's, keeps its meaning.
  const earlier = spec.template.bindings === undefined ? scope.earlier : [spec.template, ...scope.earlier];
  const all: NameBinding[] = [];
  for (const { key, name } of listNames(written)) {
    const inner = { ...scope, earlier };
    const id = key === "uses" ? resolveUsed(world, inner, name) : resolveName(world, inner, key, name);
    if (typeof id !== "string") return reject(id.reason, `${subject}: ${id.message}`, id.hint);
    all.push({ key, written: name, id });
  }
  const clash = findClash(all, scope);
  if (clash !== undefined) return reject("invalid", `${subject}: ${clash}`, "take one of them out of uses, or rename a service");
  const template = withBindings(
    written,
    all.filter((each) => each.written !== each.id),
  );
  return template === spec.template ? spec : { ...spec, template };
}

/** The spec as its file wrote it. */
export function specAsWritten(spec: WorkloadSpec): WorkloadSpec {
  const { hasOwnLiterals: _hasOwnLiterals, valuesOfRelease: _valuesOfRelease, ...template } = spec.template;
  return { ...spec, template: template.bindings === undefined ? template : asWritten(template) };
}

/** What the name meant in the first of these templates that wrote it. */
export function earlierId(templates: readonly Template[], key: BoundKey, written: string): string | undefined {
  const isMeant = (template: Template, each: { key: BoundKey; name: string }): boolean =>
    each.key === key && writtenName(template, key, each.name) === written;
  return templates.flatMap((template) => listNames(template).filter((each) => isMeant(template, each)))[0]?.name;
}

function resolveUsed(world: World, scope: Scope, written: string): string | Rejection {
  const plain = resolveName(world, scope, "uses", written);
  const ownRoles = scope.application?.roles;
  if (typeof plain === "string" && ownRoles?.has(plain) === true) return plain;

  const isService = typeof plain === "string" && hasExisted(world, scope, plain);
  for (const { service, role } of splitRoleName(written)) {
    const id = resolveName(world, scope, "uses", service);
    if (typeof id !== "string") continue;
    if (ownRoles?.get(id)?.includes(role) === true) return roleAddressId(id, role);
    if (ownRoles?.has(id) === true && plain === roleAddressId(id, role))
      return reject(
        "invalid",
        `it uses ${written}, and ${service} no longer has the role ${role}`,
        `use ${service}, or keep the role`,
      );
    // What an earlier declaration meant stays, also if a namesake with that role has come since.
    const isBound = typeof plain === "string" && roleOfUsed(plain) !== undefined;
    if (!isService && !isBound && mayUseRole(world, scope, id, role)) return roleAddressId(id, role);
  }
  return plain;
}

function mayUseRole(world: World, { tenant }: Scope, id: string, role: string): boolean {
  const owner = findOwner(world, id);
  return owner !== undefined && mayUse(tenant, owner) && listRoles(world, id).includes(role);
}

function resolveName(world: World, scope: Scope, key: BoundKey, written: string): string | Rejection {
  if (key === "peer_group") return scope.application?.peerGroupOf(written) ?? written;
  const { application, name } = splitFullName(written);
  if (application === undefined)
    return key === "from" ? resolveSource(world, scope, name) : resolveShortName(world, scope, key, name);
  const id = findIn(world, scope, key, application, name) ?? earlierId(scope.earlier, key, written);
  if (id !== undefined) return id;
  const what = key === "uses" ? "service" : "service, job or kept volume of";
  return reject("not_found", `there is no ${what} ${written}`, `deploy ${application} first; see: aether app list`);
}

/** A writer's `from` takes data over, so two cases differ from other names. */
function resolveSource(world: World, scope: Scope, name: string): string | Rejection {
  const { application } = scope;
  if (application === undefined) return resolveShortName(world, scope, "from", name);
  const ownId = application.ids.get(application.declared) ?? name;
  const before = earlierId(scope.earlier, "from", name);
  // A service has no need to name itself. It means the workload of that name, which it follows.
  if (name === application.declared) return before ?? (isLeftByWorkload(world, scope, name) ? name : ownId);
  if (before === ownId && !application.ids.has(name)) return ownId;

  const id = resolveShortName(world, scope, "from", name);
  if (typeof id !== "string" || id === before) return id;
  // Where the same service of another application has adopted those volumes already, this is a copy of it, and has its own.
  const writers = world.by(volumes, "name", id).flatMap(({ row }) => scopedNameOf(world, row.workload ?? id) ?? []);
  const isCopy = writers.some((each) => each.id !== id && each.id !== ownId && each.name === application.declared);
  return isCopy ? ownId : id;
}

/** Whether a workload outside applications has this id, and still is the writer of its volumes. */
function isLeftByWorkload(world: World, { tenant }: Scope, id: string): boolean {
  const spec = world.get(workloads, id)?.row.spec;
  if (spec === undefined || (spec.service ?? spec.application) !== undefined) return false;
  return world.by(volumes, "workload", id).some(({ row }) => row.tenant === tenant);
}

function resolveShortName(world: World, scope: Scope, key: BoundKey, name: string): string | Rejection {
  const own = scope.application && findIn(world, scope, key, scope.application.name, name);
  if (own !== undefined) return own;
  const before = earlierId(scope.earlier, key, name);
  // A name that led nowhere had no meaning to keep.
  if (before !== undefined && (before !== name || hasExisted(world, scope, name))) return before;
  if (isOutsideApplications(world, scope, key, name)) return name;

  const candidates = findByShortName(world, name).filter((each) => each.tenant === scope.tenant && fitsKey(each, key));
  if (candidates.length <= 1) return candidates[0]?.id ?? name;
  const fullNames = candidates.map(({ application }) => joinFullName(application, name));
  const hint =
    key === "uses"
      ? `write the full name, such as uses = ["${fullNames[0]}"] with host_aliases = { ${name} = "${fullNames[0]}" }`
      : `write the full name, such as from = "${fullNames[0]}"`;
  return reject("conflict", `${name} in ${key} can mean ${fullNames.join(" or ")}`, hint);
}

/** `from` also finds what the application has removed, since its volumes are kept. */
function findIn(world: World, scope: Scope, key: BoundKey, application: string, name: string): string | undefined {
  const own = scope.application?.name === application ? scope.application.ids.get(name) : undefined;
  if (own !== undefined) return own;
  const kept = key === "from" ? keptNamesIn(world, application).map((each) => ({ ...each, id: each.stem })) : [];
  const known = [...scopedNamesIn(world, application), ...kept];
  const isShared = (id: string): boolean => key === "uses" && scope.tenant !== null && isSharedWith(world, id, scope.tenant);
  return known.find((each) => each.name === name && fitsKey(each, key) && (reaches(scope, each.tenant) || isShared(each.id)))?.id;
}

const fitsKey = ({ kind }: ScopedName, key: BoundKey): boolean => kind === "service" || key === "from";

/** A workload without a tenant reaches the services of all. */
const reaches = ({ tenant }: Scope, owner: string | null | undefined): boolean => tenant === null || tenant === owner;

/** Whether something that the scope reaches has this id, or has had it and left releases or volumes. */
function hasExisted(world: World, scope: Scope, id: string): boolean {
  const releases = [world.get(workloads, id) ?? [], world.by(workloads, "service", id)].flat();
  const owners = [world.get(services, id) ?? [], world.by(volumes, "name", id)].flat().map(({ row }) => row.tenant);
  return [...owners, ...releases.map(({ row }) => row.spec.tenant)].some((owner) => reaches(scope, owner));
}

/** For `from`, volumes count that no service or job has any more. */
function isOutsideApplications(world: World, { tenant }: Scope, key: BoundKey, id: string): boolean {
  if (scopedNameOf(world, id) !== undefined) return false;
  if (key === "from" && world.by(volumes, "name", id).some(({ row }) => row.tenant === tenant)) return true;
  const row = world.get(workloads, id)?.row;
  if (row === undefined || isRemoved(row.wanted) || (row.spec.tenant ?? null) !== tenant) return false;
  return key === "from" || row.spec.type !== "job";
}

/** A workload has one name for each service that it uses, and its application's names are not for others. */
function findClash(all: readonly NameBinding[], { application }: Scope): string | undefined {
  const used = all.filter(({ key }) => key === "uses");
  for (const [at, { written, id }] of used.entries()) {
    const seen = written.replace("/", "-");
    const others = used.slice(0, at).filter((other) => other.written !== written);
    const same = others.find((other) => other.id === id);
    if (same !== undefined) return `${same.written} and ${written} in uses are the same service`;
    const namesake = others.find((other) => other.written.replace("/", "-") === seen);
    if (namesake !== undefined) return `${namesake.written} and ${written} in uses would both be known as ${seen}`;
    const ownId = application?.ids.get(seen);
    if (ownId !== undefined && ownId !== id) return `${written} would be known as ${seen}, which is the application's own`;
  }
  return undefined;
}
