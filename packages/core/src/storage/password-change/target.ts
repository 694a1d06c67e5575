/** Finds the database of a service, and the secrets that hold the passwords of its logins. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { nameOfWorkload, typableName } from "../../workloads/names/resolve.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import { isFirstPasswordVariable } from "../../workloads/secret/places.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { referencesIn } from "../../workloads/spec/secrets.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { isReader, volumeIdOf } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { listLogins, type Login } from "../database/logins.ts";
import { databases } from "../database/state.ts";

export interface PasswordTarget {
  readonly workload: Workload;
  readonly volume: string;
  readonly node: string;
  /** The application's first. `secret` is undefined if the password is anything but one whole secret of the cluster. */
  readonly logins: readonly (Login & { readonly secret: string | undefined })[];
}

export const serviceIdOf = ({ id, row }: Workload): string => row.spec.service ?? id;

export function listReleases(world: World, id: string): readonly Workload[] {
  const all = [...world.by(workloads, "service", id), world.get(workloads, id) ?? []].flat();
  const kept = all.filter((workload) => serviceIdOf(workload) === id && !isRemoved(workload.row.wanted));
  return [...new Map(kept.map((workload) => [workload.id, workload])).values()];
}

export function findTarget(world: World, caller: Pick<Identity, "name">, id: string): PasswordTarget | Rejection {
  const releases = listReleases(world, id).filter(({ row }) => sees(caller, row.spec.tenant));
  if (releases.length === 0) return reject("not_found", `there is no service ${id}`, "see: aether app list");
  const name = typableName(world, id, "app");
  const [placement, second] = releases
    .flatMap((each) => world.by(placements, "workload", each.id))
    .filter(({ row }) => isActive(row));
  const workload = releases.find((each) => each.id === placement?.row.workload);
  if (placement === undefined || workload === undefined)
    return reject("conflict", `${name} does not run`, `start it first: aether app start ${name}`);
  if (second !== undefined)
    return reject("conflict", `${name} has several instances`, "change the password inside the database, and then its secret");
  const { spec } = workload.row;
  const own = spec.template.volumes.filter((entry) => !isReader(entry));
  const [database] = own.flatMap((entry) => world.get(databases, volumeIdOf(workload.id, placement.row.slot, entry)) ?? []);
  if (database === undefined)
    return reject("not_found", `no database is known in the volumes of ${name}`, "see: aether database list");
  const logins = listLogins(database.row.database.engine, spec.template.environment);
  return {
    workload,
    volume: database.id,
    node: database.row.node,
    logins: logins.map((login) => ({ ...login, secret: findSecret(world, spec, login.passwordVariable) })),
  };
}

/** The databases for which this secret is a password, by their services. */
export function listTargets(world: World, path: string): ReadonlyMap<string, PasswordTarget> {
  const targets = new Map<string, PasswordTarget>();
  for (const id of new Set(world.by(workloads, "secret", path).map(serviceIdOf))) {
    const target = findTarget(world, { name: "" }, id);
    if (!("rejected" in target) && target.logins.some(({ secret }) => secret === path)) targets.set(id, target);
  }
  return targets;
}

/**
 * The databases that would lock their clients out if only this secret changed, by the names that people type. One that gets its password
 * in PGPASSWORD has a start script of its own, which may well set it.
 */
export function listKeepers(world: World, caller: Pick<Identity, "name">, path: string) {
  return [...listTargets(world, path)].flatMap(([id, { workload, logins }]) => {
    const keepsIt = logins.some(({ secret, passwordVariable }) => secret === path && isFirstPasswordVariable(passwordVariable));
    if (!keepsIt || !sees(caller, workload.row.spec.tenant)) return [];
    const service = typableName(world, id, "app");
    return {
      service,
      command: `aether database password ${nameOfWorkload(world, service)} -${logins[0]?.secret === path ? "" : " --root"}`,
    };
  });
}

function findSecret(world: World, { template, tenant }: WorkloadSpec, variable: string): string | undefined {
  const file = template.files.find(({ path }) => path === template.environment[`${variable}_FILE`]);
  const text = template.environment[variable] || (file?.content ?? "");
  const [reference] = /^\$\{secrets:[^{}@#]*\}\n?$/.test(text) ? referencesIn([text], tenant) : [];
  return reference !== undefined && sealedAt(world, reference.path) !== undefined ? reference.path : undefined;
}
