/** An application as its services and jobs, in one form for what runs and for what a blueprint asks for. */
import type { World } from "../../kernel/world.ts";
import { scopedNamesIn } from "../../workloads/names/names.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { services, type ServiceRow } from "../application/state.ts";
import { deploymentsOf, isForward } from "../deployment/state.ts";
import type { DeclaredJob } from "../release/job.ts";
import type { DeclaredService } from "../release/release.ts";
import type { Route } from "../routing/spec.ts";

export interface Part {
  readonly id: string;
  readonly name: string;
  readonly spec: WorkloadSpec;
  readonly routes: readonly Route[];
}

export interface Copy {
  readonly name: string;
  readonly parts: readonly Part[];
}

/** A blueprint whose names are bound: a service's `name` holds its id. */
interface Bound {
  readonly id: string;
  readonly services: readonly (DeclaredService & { readonly shortName?: string })[];
}

export function declaredCopy({ id, services: declared }: Bound, jobs: readonly DeclaredJob[]): Copy {
  const ofServices = declared.map(({ name, shortName = name, content: { spec, routes } }) => ({
    id: name,
    name: shortName,
    spec,
    routes,
  }));
  const ofJobs = jobs.map(({ name, spec }) => ({ id: name, name: spec.shortName ?? name, spec, routes: [] }));
  return { name: id, parts: [...ofServices, ...ofJobs] };
}

/** A service counts with its stable release and with those on their way, and a job with its staged spec too. */
export function readCopy(world: World, application: string): Copy {
  const parts = scopedNamesIn(world, application).flatMap(({ kind, id, name }): readonly Part[] => {
    if (kind === "job") {
      const job = world.get(workloads, id)?.row;
      return [job?.spec, job?.staged?.spec].flatMap((spec) => (spec ? { id, name, spec, routes: [] } : []));
    }
    const row = world.get(services, id)?.row;
    const candidates = deploymentsOf(world, id, "open").flatMap((each) => (isForward(each.row.state) ? each.row.release : []));
    const releases = [row?.stable, row?.restored, ...candidates];
    return releases.flatMap((release) => (release ? { id, name, spec: release.spec, routes: release.routes } : []));
  });
  return { name: application, parts };
}

/** The services of the applications that have one of these names, or are copies of it. */
export const listRelatives = (world: World, blueprints: readonly string[]): readonly ServiceRow[] =>
  [...new Set(blueprints.flatMap((name) => listBlueprintNames(world, name)))]
    .flatMap((name) => [...world.by(services, "application", name), ...world.by(services, "copyOf", name)])
    .map(({ row }) => row);

/** The names under which the copies of this one are on record. It may be a copy itself. */
function listBlueprintNames(world: World, name: string): readonly string[] {
  const copyOf = world.by(services, "application", name)[0]?.row.copyOf;
  return [name, ...(copyOf === undefined ? [] : [copyOf])].flatMap((each) => withRenames(world, each));
}

/** Copies name their blueprint as it was called at their last deployment, which may have been before or after its rename. */
export function withRenames(world: World, name: string): readonly string[] {
  const later = world.by(services, "formerApplication", name).map(({ row }) => row.application);
  const formerNames = world.by(services, "application", name).flatMap(({ row }) => row.formerNames ?? []);
  return [...new Set([name, ...later, ...formerNames.flatMap((fullName) => fullName.split("/", 1))])];
}
