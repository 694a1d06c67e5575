/**
 * The names of services and jobs (docs/internals/delivery.md). Rows hold ids, such as `shop-db`. People write the name within an
 * application, `db`, or the full name, `shop/db`.
 */
import { services } from "../../delivery/application/state.ts";
import type { World } from "../../kernel/world.ts";
import { workloads } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";

/** A service or a job of an application. */
export interface ScopedName {
  readonly kind: "service" | "job";
  readonly id: string;
  readonly application: string;
  readonly name: string;
  readonly tenant: string | null;
}

export const joinFullName = (application: string, name: string): string => `${application}/${name}`;

/** `application` is undefined for a text without a slash. */
export function splitFullName(text: string): { readonly application: string | undefined; readonly name: string } {
  const slash = text.indexOf("/");
  if (slash < 0) return { application: undefined, name: text };
  return { application: text.slice(0, slash), name: text.slice(slash + 1) };
}

/** The field that a row or an event holds: a name is stored only where it differs from the id. */
export const shortNameField = (id: string, name: string): { readonly shortName?: string } =>
  name === id ? {} : { shortName: name };

/** The service or the job with this id. A job that has been removed is no longer its application's. */
export function scopedNameOf(world: World, id: string): ScopedName | undefined {
  const service = world.get(services, id)?.row;
  if (service !== undefined) {
    const { application, shortName = id, tenant } = service;
    return { kind: "service", id, application, name: shortName, tenant };
  }
  const job = world.get(workloads, id)?.row;
  if (job?.spec.application === undefined || isRemoved(job.wanted)) return undefined;
  const { application, shortName = id, tenant = null } = job.spec;
  return { kind: "job", id, application, name: shortName, tenant };
}

/** `db`. For anything but a service or a job, the id. */
export const shortNameOf = (world: World, id: string): string => scopedNameOf(world, id)?.name ?? id;

/** `shop/db`. For anything but a service or a job, the id. */
export function fullNameOf(world: World, id: string): string {
  const scoped = scopedNameOf(world, id);
  return scoped === undefined ? id : joinFullName(scoped.application, scoped.name);
}

/** The application's services and jobs, whoever asks. */
export function scopedNamesIn(world: World, application: string): readonly ScopedName[] {
  const rows = [...world.by(services, "application", application), ...world.by(workloads, "application", application)];
  return rows.flatMap(({ id }) => scopedNameOf(world, id) ?? []).filter((each) => each.application === application);
}

/** The id of the application's service or job with this name. */
export const idOfName = (world: World, application: string, name: string): string | undefined =>
  scopedNamesIn(world, application).find((each) => each.name === name)?.id;

/** The services and jobs of all applications and tenants that have this name, in the order of their full names. */
export function findByShortName(world: World, name: string): readonly ScopedName[] {
  const renamed = [...world.by(services, "shortName", name), ...world.by(workloads, "shortName", name)];
  return [name, ...renamed.map(({ id }) => id)]
    .flatMap((id) => scopedNameOf(world, id) ?? [])
    .filter((each) => each.name === name)
    .toSorted((one, other) => (one.application < other.application ? -1 : 1));
}
