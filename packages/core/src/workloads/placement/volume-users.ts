/**
 * Who mounts an application's volume (docs/internals/storage.md). Every instance of each such workload is a *user* of
 * the one volume, whether it writes or only reads.
 */
import { services } from "../../delivery/application/state.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";
import { placements, type Placement, workloadOf } from "./state.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import { entryFor, isReader, volumeIdOf, applicationSlot, isStandalone, slotOf } from "../spec/storage.ts";
import { templateAt, workloads, type WorkloadRow } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";

type Workload = Stored<WorkloadRow>;
type Entry = Template["volumes"][number];

/** Also true before the volume exists, once a workload mounts it. */
export const isApplicationVolume = (world: World, id: string): boolean =>
  world.get(volumes, id)?.row.shortName !== undefined || world.countBy(workloads, "applicationVolume", id) > 0;

/** For a hint: how an application's volume that the blueprint still mounts gets to be empty. Undefined for any other volume. */
export function formatEmptyStart(world: World, id: string): string | undefined {
  const { keptFor, shortName } = world.get(volumes, id)?.row ?? {};
  if (keptFor === undefined || shortName === undefined) return undefined;
  return `to go on with an empty one: aether app stop ${keptFor}, and then remove the volume`;
}

/** The application of a job, or of a service's release. */
export function applicationOfSpec(world: World, { application, service }: WorkloadSpec): string | undefined {
  return service === undefined ? application : world.get(services, service)?.row.application;
}

/**
 * The workloads that mount the volume, or have placements that may. A volume that a service has handed over still has that service's id, and
 * the service's earlier release names it as its own. That release runs during the deployment, and again after a rollback.
 */
export function mountingWorkloads(world: World, id: string): readonly Workload[] {
  const mounting = world.by(workloads, "applicationVolume", id);
  const formerOwner = world.get(workloads, world.get(volumes, id)?.row.workload ?? id.slice(0, id.indexOf(".")));
  if (formerOwner === undefined || mounting.some((each) => each.id === formerOwner.id)) return mounting;
  const { spec, earlier } = formerOwner.row;
  const namesIt = [spec, ...earlier].some(({ template }) => entryFor(formerOwner.id, template.volumes, id) !== undefined);
  return namesIt ? [...mounting, formerOwner] : mounting;
}

/** The workload's own volumes, and those of its application that it mounts. */
export function volumesOfWorkload(world: World, name: string): readonly Volume[] {
  const own = world.by(volumes, "workload", name);
  const template = world.get(workloads, name)?.row.spec.template;
  if (template === undefined || template.volumes.length === 0) return own;
  const ids = template.volumes.flatMap((entry) => (isReader(entry) ? [] : volumeIdOf(name, "0", entry)));
  return [...own, ...ids.flatMap((id) => world.get(volumes, id) ?? []).filter(({ row }) => row.shortName !== undefined)];
}

/** The users' placements, also those that have ended. An ended one whose template is forgotten counts, since it may have had the volume. */
export function placementsOfUsers(world: World, id: string): readonly Placement[] {
  return mountingWorkloads(world, id).flatMap((workload) =>
    world.by(placements, "workload", workload.id).filter(({ row }) => {
      const entries = templateAt(workload.row, row.revision)?.volumes;
      return (
        entries === undefined || entries.some((entry) => !isReader(entry) && volumeIdOf(row.workload, row.slot, entry) === id)
      );
    }),
  );
}

/** The placements that may have the volume open. One on a silent node has not ended, so it counts until that node is fenced. */
export const liveUsersOf = (world: World, id: string): readonly Placement[] =>
  placementsOfUsers(world, id).filter(({ row }) => row.ended === null);

/** The entry by which the placement has the volume. */
export function entryOfUser(world: World, { row }: Placement, id: string): Entry | undefined {
  const workload = world.get(workloads, row.workload)?.row;
  const entries = (workload && templateAt(workload, row.revision)?.volumes) ?? [];
  return entries.find((entry) => volumeIdOf(row.workload, row.slot, entry) === id);
}

/** An instance on another node than this one that writes to the application's volume. */
export function findDistantWriter(world: World, id: string, node: string): Placement | undefined {
  if (!isApplicationVolume(world, id)) return undefined;
  return liveUsersOf(world, id).find((user) => user.row.node !== node && entryOfUser(world, user, id)?.readOnly !== true);
}

/**
 * The *lead* of an application's volume: the workload whose spec counts wherever a rule needs one, such as for the backup policy and its
 * hooks. The first criterion in which two workloads differ decides, and then their ids.
 */
export function leadOf(world: World, id: string): Workload | undefined {
  const users = mountingWorkloads(world, id).map((workload) => {
    const { spec, wanted } = workload.row;
    return {
      workload,
      id: workload.id,
      spec,
      entry: entryFor(workload.id, spec.template.volumes, id),
      isRemoved: isRemoved(wanted),
    };
  });
  return chooseLead(users)?.workload;
}

interface VolumeUser {
  readonly id: string;
  readonly spec: WorkloadSpec;
  /** That by which it mounts the volume. */
  readonly entry: Entry | undefined;
  readonly isRemoved?: boolean;
}

/** The same choice among specs that no workload has yet. */
export function chooseLead<User extends VolumeUser>(users: readonly User[]): User | undefined {
  const ranked = users.map((user) => {
    const { spec, entry } = user;
    const listsIt = spec.backup?.volumes?.includes(entry?.name ?? "");
    const criteria = [
      entry !== undefined,
      user.isRemoved !== true,
      listsIt === true,
      spec.backup !== undefined && listsIt === undefined,
      spec.type === "service",
      entry?.readOnly !== true,
    ];
    return { user, rank: criteria.reduce((rank, isMet) => 2 * rank + Number(isMet), 0) };
  });
  return ranked.toSorted((a, b) => b.rank - a.rank || (a.user.id < b.user.id ? -1 : 1))[0]?.user;
}

/** The workload that the volume belongs to: see `writerOf`. Of an application's volume it is the lead, or "" if nothing mounts it. */
export function workloadOfVolume(world: World, id: string): string {
  if (isApplicationVolume(world, id)) return leadOf(world, id)?.id ?? "";
  if (slotOf(id) === applicationSlot) return "";
  return world.get(volumes, id)?.row.workload ?? (isStandalone(id) ? "" : workloadOf(id));
}

/** Whether the volume is only kept after the removal of all that used it. A standalone volume needs no user. */
export function isLeftByRemoval(world: World, id: string): boolean {
  const users = workloadsOfVolume(world, id).flatMap((name) => world.get(workloads, name) ?? []);
  return !isStandalone(id) && users.every(({ row }) => isRemoved(row.wanted));
}

/** The workloads that a change of the volume concerns. */
export const workloadsOfVolume = (world: World, id: string): readonly string[] =>
  isApplicationVolume(world, id) ? mountingWorkloads(world, id).map((each) => each.id) : [workloadOfVolume(world, id)];
