/** What a name in the cluster asks for: a workload's own spec, or for a service that of the release which it heads for. */
import type { World } from "../../kernel/world.ts";
import { applicationOwner, workloadOwner } from "../../storage/consent/volume.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { entryFor, isReader, isStandalone, slotOf, volumeIdOf } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { services } from "../../delivery/application/state.ts";
import { deploymentsOf, isForward } from "../../delivery/deployment/state.ts";
import { routeText } from "../../delivery/routing/plan.ts";
import { routings } from "../../delivery/routing/state.ts";
import { workloadName } from "../../delivery/release/release.ts";

export interface Claim {
  /** Of the workload or service. A service with volumes runs as the workload of its own name. */
  readonly name: string;
  /** The workload that runs it. */
  readonly workload: string;
  readonly owner: string;
  readonly spec: WorkloadSpec;
  readonly instances: number;
  /** As many as scaling by itself may add, at a time when nobody can be asked. */
  readonly instancesMax: number;
  readonly routes: readonly string[];
  /** Something can connect to it. */
  readonly isServing: boolean;
}

/** Undefined for what is removed. A stopped workload still claims its volumes, since it starts with them again. */
export const claimOf = (world: World, name: string): Claim | undefined =>
  world.get(services, name) === undefined ? claimOfWorkload(world, name) : claimOfService(world, name);

function claimOfService(world: World, name: string): Claim | undefined {
  const row = world.get(services, name)?.row;
  if (row === undefined || row.removing) return undefined;
  const candidate = deploymentsOf(world, name, "open").find((each) => isForward(each.row.state))?.row.release;
  const release = row.restored ?? candidate ?? row.stable;
  if (release === null) return undefined;
  return {
    name,
    workload: workloadName(name, release),
    owner: applicationOwner(row.application),
    spec: release.spec,
    instances: row.total,
    instancesMax: Math.max(row.total, row.settings.scaling?.max ?? 0),
    routes: release.routes.map(routeText),
    isServing: row.total > 0 && row.stable !== null && release.spec.template.ports.length > 0,
  };
}

function claimOfWorkload(world: World, name: string): Claim | undefined {
  const row = world.get(workloads, name)?.row;
  if (row === undefined) return undefined;
  // An application's job gets its staged spec when the deployments complete. A staged null removes it then.
  const present = isRemoved(row.wanted) ? null : row.spec;
  const spec = row.staged === undefined ? present : row.staged.spec;
  // A release counts through its service.
  if (spec === null || (spec.service !== undefined && world.get(services, spec.service) !== undefined)) return undefined;
  const routes = world.get(routings, name)?.row.routing.routes.map(routeText) ?? [];
  return {
    name,
    workload: name,
    owner: spec.application === undefined ? workloadOwner(name) : applicationOwner(spec.application),
    spec,
    instances: spec.replicas,
    instancesMax: spec.replicas,
    routes,
    isServing: row.wanted === "running" && spec.type !== "job" && spec.template.ports.length > 0,
  };
}

/** Whether its spec names the volume, for an instance that it has or once had. */
export const namesVolume = ({ name, spec }: Claim, id: string): boolean =>
  entryFor(name, spec.template.volumes, id) !== undefined;

/** Whether one of its instances is to write to the volume. A daemon's slots are nodes, and any node may get an instance. */
export function usesVolume(claim: Claim, id: string): boolean {
  const entry = entryFor(claim.name, claim.spec.template.volumes, id);
  if (entry === undefined) return false;
  const firstUser = entry.ofApplication === undefined ? Number(slotOf(id)) : 0;
  return claim.spec.type === "daemon" || firstUser < claim.instances;
}

/** Whether the file itself says whose volume it takes, with `from` or `volume`. */
export const adoptsByName = ({ name, spec }: Claim, id: string): boolean =>
  isStandalone(id) || (entryFor(name, spec.template.volumes, id)?.from ?? name).split(".")[0] !== name;

/** The volumes that exist and that its spec names. */
export function namedVolumes(world: World, claim: Claim): readonly Volume[] {
  const written = claim.spec.template.volumes.filter((entry) => !isReader(entry));
  const stems = new Set(written.map((entry) => volumeIdOf(claim.name, "0", entry).split(".", 1).join()));
  return [...stems].flatMap((stem) => world.by(volumes, "name", stem).filter(({ id }) => namesVolume(claim, id)));
}
