/**
 * What the scheduler does for an application's volumes, beyond what volume-claims.ts does for every volume
 * (docs/internals/storage.md).
 *
 * Invariant: all live users of a local volume are on its node. No user gets a placement while the data is replaced.
 */
import { services } from "../../delivery/application/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isOpen, replacedBy, stopsItsUsers, volumeJobs, type VolumeJob, type VolumeJobRow } from "../job/state.ts";
import { openMoveOf } from "../../migration/volume/state.ts";
import { VolumeMountsChanged, VolumeMoved, VolumeNamed } from "../volume/events.ts";
import { volumes, type Volume } from "../volume/state.ts";
import type { BackupPolicy } from "../../workloads/spec/backup.ts";
import { isActive, placements, workloadOf } from "../../workloads/placement/state.ts";
import type { Template, WorkloadSpec } from "../../workloads/spec/spec.ts";
import { applicationVolumeIds, entryFor, isShared } from "../../workloads/spec/storage.ts";
import { successors, type SuccessorRow } from "../../workloads/successor/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { placementPresence } from "../../workloads/placement/eligibility.ts";
import { findGroup, networkTiesOf, volumesOfGroup, type Group } from "./volume-group.ts";
import {
  applicationOfSpec,
  entryOfUser,
  findDistantWriter,
  leadOf,
  liveUsersOf,
  workloadOfVolume,
} from "../../workloads/placement/volume-users.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

type Entry = Template["volumes"][number];

/**
 * Where the instance's group is, or the group itself if this instance is the first, and so chooses the node for all. `heldNode` holds room
 * for an instance that has stopped. That node wins if it bids. While it has no data, it must not keep the instance from all other nodes.
 */
export function locateGroup(
  world: World,
  spec: WorkloadSpec,
  heldNode?: string,
): { readonly node?: string; readonly group?: Group } {
  const group = groupOfSpec(world, spec);
  if (group.members.length === 0) return {};
  const [placed] = volumesOfGroup(world, group);
  if (placed !== undefined) return { node: placed.row.node };
  const node = findChosenNode(world, group);
  return node === undefined || node === heldNode ? { group } : { node };
}

/** The group that the instances of this spec are in. It has no members if there is none. */
export function groupOfSpec(world: World, spec: WorkloadSpec): Group {
  const ties = [...applicationVolumeIds(spec.template), ...networkTiesOf(spec.service ?? "", spec.template)];
  const application = ties.length === 0 ? undefined : applicationOfSpec(world, spec);
  return application === undefined ? { members: [], volumes: new Map() } : findGroup(world, application, ties);
}

/** The node on which a successor holds a new volume of the group. */
function findChosenNode(world: World, group: Group): string | undefined {
  for (const id of group.volumes.keys()) {
    const holder = world.by(successors, "volume", id).find(({ row }) => bindsGroup(world, row));
    if (holder !== undefined) return holder.row.node;
  }
  return undefined;
}

/** A successor that cannot load its inputs must be free to try another node. One of an earlier revision is about to be released. */
function bindsGroup(world: World, { report, replaces, revision }: SuccessorRow): boolean {
  const isFaulty = report !== null && report.fault !== null;
  return !isFaulty && world.get(workloads, workloadOf(replaces))?.row.revision === revision;
}

/** The group that the volume is in, be it the application's or a member's own. It has no members if there is none. */
export function groupOfVolume(world: World, id: string): Group {
  const spec = world.get(workloads, workloadOfVolume(world, id))?.row.spec;
  const beside = listMountedBeside(world, id);
  const application = (spec && applicationOfSpec(world, spec)) ?? beside[0]?.row.keptFor;
  if (application === undefined) return { members: [], volumes: new Map() };
  return findGroup(world, application, [id, ...beside.map((volume) => volume.id)]);
}

/**
 * For a workload's own local volume: the application's volumes on the same node that its instance mounts too. They lead to the group also if
 * that instance is no member, because it was scaled away or removed. Its migration would otherwise take them from the rest of the group.
 */
function listMountedBeside(world: World, id: string): readonly Volume[] {
  const row = world.get(volumes, id)?.row;
  if (row === undefined || row.shortName !== undefined || isShared(row.driver)) return [];
  const workload = workloadOfVolume(world, id);
  const template = world.get(workloads, workload)?.row.spec.template;
  if (template === undefined || entryFor(workload, template.volumes, id) === undefined) return [];
  return applicationVolumeIds(template)
    .flatMap((each) => world.get(volumes, each) ?? [])
    .filter((volume) => volume.row.node === row.node && !isShared(volume.row.driver));
}

/** Why this user cannot have the application's volume now, or null. */
export function sharingObstacle(world: World, workload: string, spec: WorkloadSpec, id: string): string | null {
  const name = nameOfVolume(world, id);
  const owner = world.get(volumes, id)?.row.keptFor;
  if (owner !== undefined && owner !== applicationOfSpec(world, spec)) return `${name} belongs to the application ${owner}`;
  const restore = findRestore(world, id);
  if (restore !== undefined) return `${name} is being restored by job ${restore.id}`;
  const isOnSharedStorage = isShared(world.get(volumes, id)?.row.driver ?? "");
  // The node that copies the files can pause only its own tasks.
  const copying = isOnSharedStorage ? world.by(volumeJobs, "volume", id).find(({ row }) => isTakingSnapshot(row)) : undefined;
  if (copying !== undefined) return `job ${copying.id} takes a snapshot of ${name}`;
  // A new service that replaces a removed one is usually the same program, and a database cannot share its files with its predecessor.
  if (world.countBy(placements, "workload", workload) > 0) return null;
  const predecessor = liveUsersOf(world, id).find(
    (user) => isBeingRemoved(world, user.row.workload) && entryOfUser(world, user, id)?.readOnly !== true,
  );
  return predecessor === undefined ? null : `${predecessor.id} is being removed, and may still be writing to ${name}`;
}

function isBeingRemoved(world: World, workload: string): boolean {
  const service = world.get(workloads, workload)?.row.spec.service;
  return service !== undefined && world.get(services, service)?.row.removing !== false;
}

/** The open restore or rollback of the volume. */
export const findRestore = (world: World, id: string): VolumeJob | undefined =>
  world.by(volumeJobs, "volume", id).find(({ row }) => isOpen(row) && replacedBy(row).includes(id));

/** Whether a restore has staged new data for one of the application's volumes that the template mounts. */
export const hasStagedRestore = (world: World, template: Template): boolean =>
  applicationVolumeIds(template).some((id) => {
    const job = findRestore(world, id)?.row;
    return job !== undefined && stopsItsUsers(job);
  });

/** Whether the task promises the data of one moment. */
export const takesSnapshot = ({ kind }: VolumeJobRow["task"], { method }: BackupPolicy): boolean =>
  kind === "snapshot" || (kind === "backup" && method === "snapshot");

const isTakingSnapshot = ({ order, task }: VolumeJobRow): boolean => order !== null && takesSnapshot(task, order.policy);

/** Why no snapshot of the volume can be taken on this node, or null. */
export function whyNoSnapshot(world: World, id: string, node: string): string | null {
  const writer = findDistantWriter(world, id, node);
  if (writer === undefined) return null;
  const remedy = 'stop its writers first, or back it up with method = "live"';
  return `${writer.id} writes to ${nameOfVolume(world, id)} on ${writer.row.node}, where ${node} cannot pause it; ${remedy}`;
}

/** For the entry that places a user on this node. A node must have the volume in its view, or it would not know that the data must exist. */
export function* sharingEvents(world: World, spec: WorkloadSpec, entry: Entry, id: string, node: string): Iterable<DomainEvent> {
  const row = world.get(volumes, id)?.row;
  yield* namingEvents(world, spec, entry, id);
  if (!isShared(entry.driver) || row?.mountedOn?.includes(node) === true) return;
  const nodes = new Set([node, ...liveUsersOf(world, id).map((user) => user.row.node)]);
  yield VolumeMountsChanged.of(id, { nodes: [...nodes] });
}

/** Gives a volume that the entry mounts to the application, unless its row says so already. */
export function namingEvents(world: World, spec: WorkloadSpec, entry: Entry, id: string): readonly DomainEvent[] {
  const application = applicationOfSpec(world, spec);
  if (entry.ofApplication === undefined || application === undefined) return [];
  return world.get(volumes, id)?.row.shortName === undefined ? [VolumeNamed.of(id, { application, shortName: entry.name })] : [];
}

/** The jobs of a volume on shared storage go to the node in its row. That node follows the users, and prefers the lead's, which has the hooks. */
export function followUsers(world: World, template: Template): readonly DomainEvent[] {
  return applicationVolumeIds(template).flatMap((id) => {
    const volume = world.get(volumes, id);
    const node = volume && chooseNodeForJobs(world, volume);
    return node === undefined ? [] : VolumeMoved.of(id, { node });
  });
}

/** Undefined if the volume keeps its node. */
function chooseNodeForJobs(world: World, { id, row }: Volume): string | undefined {
  if (!isShared(row.driver) || row.wanted !== "kept" || openMoveOf(world, id) !== undefined) return undefined;
  const users = liveUsersOf(world, id).filter((user) => isActive(user.row) && placementPresence(world, user.row) === "present");
  // A move fails the job that is under way, so it waits for a node that still has a user.
  const hasJob = world.by(volumeJobs, "volume", id).some((job) => job.row.order !== null);
  if (hasJob && users.some((user) => user.row.node === row.node)) return undefined;
  const lead = leadOf(world, id)?.id;
  const ofLead = users.filter((user) => user.row.workload === lead);
  const nodes = (ofLead.length > 0 ? ofLead : users).map((user) => user.row.node);
  return nodes.includes(row.node) ? undefined : nodes[0];
}
