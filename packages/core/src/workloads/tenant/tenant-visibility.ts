/** What a tenant's people see of workloads and of the log. To them, what belongs to others does not exist. */
import { eventCatalog } from "../../catalog.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { parentOf, volumeJobs } from "../../storage/job/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { applicationSlot, isStandalone, slotOf } from "../spec/storage.ts";
import { workloads } from "../workload/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Workload } from "../placement/instances.ts";
import { catalogs } from "../../storage/backup/state.ts";
import { databases } from "../../storage/database/state.ts";
import { vmSnapshots } from "../../storage/vm-snapshot/state.ts";
import { auctions } from "../auction/state.ts";
import { accesses } from "../exec/state.ts";
import { placements } from "../placement/state.ts";
import { handoversKnownFrom } from "../../old-data/unrecorded-handovers.ts";

/** Their ids begin with the workload's name. */
const workloadNouns = new Set(
  [workloads, auctions, accesses, placements, volumes, volumeJobs, catalogs, databases, vmSnapshots].map(({ name }) => name),
);

export function visibleWorkload(world: World, caller: Pick<Identity, "name">, name: string): Workload | undefined {
  const workload = world.get(workloads, name);
  return sees(caller, workload?.row.spec.tenant) ? workload : undefined;
}

/** The caller's workload that the thing is a part of. */
export const findOwningWorkload = (world: World, caller: Identity, noun: string, id: string): Workload | undefined =>
  workloadNouns.has(noun) ? visibleWorkload(world, caller, id.replace(/\..*/s, "")) : undefined;

/** The log index from which the thing's events are the caller's. A standalone volume is no part of a workload of its name. */
export function ownedSince(world: World, caller: Identity, noun: string, id: string): number | undefined {
  if (world.confinement?.owns(noun, id) === false) return undefined;
  const volume = findVolumeId(noun, id);
  const row = volume === undefined ? undefined : world.get(volumes, volume)?.row;
  // Nor is an application's volume.
  if (row?.named !== undefined) return sees(caller, row.tenant) ? row.named : undefined;
  if (volume !== undefined && slotOf(volume) === applicationSlot) return undefined;
  if (volume !== undefined && isStandalone(volume)) return sees(caller, row?.tenant) ? row?.created : undefined;
  const workload = findOwningWorkload(world, caller, noun, id);
  return workload && historyStartOf(world, workload);
}

/** The log index from which the reader of this world may see the workload's events. */
export function historyStartOf(world: World, { row }: Workload): number {
  if (world.confinement === undefined) return row.created;
  return Math.max(row.created, row.handedOver?.index ?? 0, handoversKnownFrom(world));
}

/** The volume that the thing is, or is a job, the catalog or the database of. */
function findVolumeId(noun: string, id: string): string | undefined {
  if (noun === volumeJobs.name) return parentOf(id);
  return [volumes.name, catalogs.name, databases.name].includes(noun) ? id : undefined;
}

/** One entry may be about many tenants, and a purged workload's name may have been another tenant's. */
export const ownEvents = (
  world: World,
  caller: Identity,
  index: number,
  events: readonly DomainEvent[],
): readonly DomainEvent[] =>
  events.flatMap((event) => {
    if (index < (ownedSince(world, caller, eventCatalog.get(event.type)?.noun ?? "", event.id) ?? Infinity)) return [];
    // `by` names the workload that preempted this one, which may be another tenant's.
    const { by: _by, ...anonymous } = event;
    return event.type === "PlacementStopOrdered" ? anonymous : event;
  });

export const noWorkload = (name: string): Rejection =>
  reject("not_found", `there is no workload ${name}`, "aether workload list shows the workloads");
export const noVolume = (asked: string): Rejection =>
  reject("not_found", `there is no volume ${asked}`, "see: aether volume list");
