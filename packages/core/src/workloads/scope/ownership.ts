/** What belongs to the applications of a scope (docs/internals/identity.md). Nothing of a tenant does, whatever its name. */
import { services } from "../../delivery/application/state.ts";
import { coversApplication, matchesPattern, type AccessScope } from "../../kernel/access-rights.ts";
import { rightsTag } from "../../identity/scope/rights.ts";
import type { World } from "../../kernel/world.ts";
import { volumes, writerOf } from "../../storage/volume/state.ts";
import { purposeOf } from "../secret/names.ts";
import { workloads } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import { deployments } from "../../delivery/deployment/state.ts";

/** The part of an id before the first dot: the service of a deployment, or the workload of a placement. */
export const stemOf = (id: string): string => id.replace(/\..*/s, "");

export const ownsApplication = (world: World, scope: AccessScope, name: string): boolean =>
  coversApplication(scope, name) && world.by(services, "application", name).every(({ row }) => row.tenant === null);

export function listApplications(world: World, scope: AccessScope): readonly string[] {
  const own = [...world.all(services)].filter(({ id }) => ownsService(world, scope, id));
  return [...new Set(own.map(({ row }) => row.application))].toSorted();
}

export function ownsService(world: World, scope: AccessScope, id: string): boolean {
  const row = world.get(services, id)?.row;
  return row?.tenant === null && coversApplication(scope, row.application);
}

/** A release or a job. The releases of a removed service are nobody's. */
export function ownsWorkload(world: World, scope: AccessScope, id: string): boolean {
  const spec = world.get(workloads, id)?.row.spec;
  if (spec === undefined || spec.tenant !== undefined) return false;
  if (spec.service !== undefined) return ownsService(world, scope, spec.service) && !isLeftOver(world, spec.service, id);
  return spec.application !== undefined && coversApplication(scope, spec.application);
}

/** Whether an earlier holder of the service's id may have left this release. One with volumes has been handed over with them. */
function isLeftOver(world: World, service: string, id: string): boolean {
  const wanted = world.get(workloads, id)?.row.wanted;
  if (wanted === undefined || !isRemoved(wanted) || world.countBy(volumes, "workload", id) > 0) return false;
  const row = world.get(services, service)?.row;
  const releases = [row?.stable, row?.previous, ...world.by(deployments, "service", service).map((each) => each.row.release)];
  return !releases.some((release) => release != null && id === (release.inPlace ? service : `${service}-r${release.number}`));
}

/** A service, a release or a job. */
export const ownsPart = (world: World, scope: AccessScope, id: string): boolean =>
  ownsService(world, scope, id) || ownsWorkload(world, scope, id);

export function ownsVolume(world: World, scope: AccessScope, id: string): boolean {
  const volume = world.get(volumes, id);
  if (volume?.row.tenant !== null) return false;
  const { keptFor } = volume.row;
  return keptFor === undefined ? ownsWorkload(world, scope, writerOf(volume)) : coversApplication(scope, keptFor);
}

/** An application may have the name of one of these folders, and does not get their secrets by it. */
export const isReservedSecret = (path: string): boolean =>
  /^(?:entrances|registries|tenants)\//i.test(path) || purposeOf(path) !== undefined;

/** `shop/db` lies in the folder of the application `shop`. */
export const isInOwnFolder = (scope: AccessScope, path: string): boolean =>
  path.includes("/") && coversApplication(scope, path.slice(0, path.indexOf("/"))) && !isReservedSecret(path);

export const grantsSecret = ({ secrets = [] }: AccessScope, path: string): boolean =>
  secrets.some((pattern) => matchesPattern(pattern, path));

/** The name of a scope's temporary uploads. A name of the uploader's choice could be the one that another application's file asks for. */
export const uploadNameOf = (scope: AccessScope): string => `upload-${rightsTag({ scope })}`;

export const ownsArtifactName = (scope: AccessScope, name: string): boolean =>
  name === uploadNameOf(scope) || (!name.includes("@") && coversApplication(scope, name));
