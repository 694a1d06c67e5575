/** Ids are given out again, and names change. What outlives a service is labelled with its application's name, and compared with these. */
import { services, type Service } from "../../delivery/application/state.ts";
import type { World } from "../../kernel/world.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { workloads } from "../workload/state.ts";

/** Another tenant may have had the application's name before, and left jobs and volumes under it. */
export interface Application {
  readonly name: string;
  readonly tenant: string | null;
}

/** Stands for the application of a workload that has none. */
export const noApplication = "";

/** The application's name, and then those that it had before renames. */
export function listApplicationNames(world: World, application: string): readonly string[] {
  const formerNames = world.by(services, "application", application).flatMap(({ row }) => row.formerNames ?? []);
  return [...new Set([application, ...formerNames.flatMap((fullName) => fullName.split("/", 1))])];
}

/** The same, with the names that only its volumes remember. Services forget them when they are removed, or when a restore undoes a rename. */
export function listDataOwnerNames(world: World, application: string, tenant: string | null): readonly string[] {
  const records = listVolumesIn(world, { name: application, tenant }).map(({ row }) => row.ownerNames ?? []);
  // A record without the present name is that of an earlier owner.
  const recorded = records.filter((names) => names.includes(application)).flat();
  return [...new Set([...listApplicationNames(world, application), ...recorded])];
}

/** The volumes of the application's services and jobs, also of removed jobs, and those that are kept for it. */
export function listVolumesIn(world: World, application: Application): readonly Volume[] {
  const inUse = [...world.by(services, "application", application.name), ...world.by(workloads, "application", application.name)]
    .flatMap(({ id }) => world.by(volumes, "workload", id))
    .filter(({ row }) => row.keptFor === undefined && row.tenant === application.tenant);
  return [...inUse, ...keptVolumes(world, application)];
}

export const keptVolumes = (world: World, { name, tenant }: Application): readonly Volume[] =>
  world.by(volumes, "keptFor", name).filter(({ row }) => row.tenant === tenant && row.wanted === "kept");

/** `listApplicationNames` for a workload's application. Undefined for the release of a service that has been removed. */
export function listOwnerNames(world: World, { service, application }: WorkloadSpec): readonly string[] | undefined {
  const name = service === undefined ? (application ?? noApplication) : world.get(services, service)?.row.application;
  return name === undefined ? undefined : listApplicationNames(world, name);
}

/** The services that had another full name in this application. What they made then is labelled with a name that is free again. */
export const listRenamedFrom = (world: World, application: string): readonly Service[] =>
  world.by(services, "formerApplication", application);
