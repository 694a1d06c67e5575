/**
 * The cloud disks that can only move together, and whether they must leave their node (docs/internals/storage.md).
 * Such a *set* is closed: it has each instance that writes or reads a volume of its disks, or is in a group with one that does, and each
 * disk that these instances have on the same node.
 */
import { byText } from "../../kernel/sort-steps.ts";
import type { World } from "../../kernel/world.ts";
import { groupOfVolume } from "../../storage/claim/application-volumes.ts";
import type { CloudDisk, CloudDiskRow } from "../../storage/cloud-disk/state.ts";
import { findDisk, placementsOnDisk, volumesOnDisk, listKeptCopies } from "../../storage/cloud-disk/users.ts";
import { isResponding } from "../../storage/failover/volume-failover.ts";
import { unbound, volumesOf, type Volume } from "../../storage/volume/state.ts";
import { auctions } from "../../workloads/auction/state.ts";
import { noReservation, plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { reservationIn } from "../../workloads/capacity/ledger.ts";
import { specWithDisks } from "../../workloads/placement/disks.ts";
import { findCandidate, mayKeepWork } from "../../workloads/placement/eligibility.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { listKeptRootDisks } from "../../workloads/placement/own-files.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { workloadsOfVolume } from "../../workloads/placement/volume-users.ts";
import { hasHomeNode } from "../../workloads/spec/node-folders.ts";
import { isShared, volumeIdOf } from "../../workloads/spec/storage.ts";
import { wantsInstance, workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { isOpen, volumeJobs } from "../../storage/job/state.ts";
import { isUsableOnNode, isProvenOff } from "../../storage/cloud-disk/holders.ts";

export interface DiskUser {
  readonly workload: Workload;
  readonly slot: string;
}

export interface DiskSet {
  /** The disk with the lowest id. Its row speaks for all. */
  readonly first: CloudDisk;
  readonly disks: readonly CloudDisk[];
  readonly volumes: readonly Volume[];
  /** The instances that need the disks, whether they are to run now or not. */
  readonly users: readonly DiskUser[];
  /** Those that may have a file open. */
  readonly placements: readonly Placement[];
  /** The only node on which all users can run. `why` names the cause. */
  readonly tie: { readonly node: string; readonly why: string } | undefined;
}

export function findDiskSet(world: World, start: CloudDisk): DiskSet {
  const reached = new Map([[start.id, start]]);
  const users = new Map<string, DiskUser>();
  // The loop also visits what it adds to the map.
  for (const { id } of reached.values()) {
    for (const user of volumesOnDisk(world, id).flatMap((volume) => listUsers(world, volume))) {
      users.set(nameOf(user), user);
      const disks = volumesOfUser(world, user).flatMap(({ row }) => findDisk(world, row) ?? []);
      for (const disk of disks) if (disk.row.node === start.row.node && disk.row.state === "kept") reached.set(disk.id, disk);
    }
  }
  const disks = [...reached.values()].toSorted((a, b) => byText(a.id, b.id));
  const placements = new Map(disks.flatMap((disk) => placementsOnDisk(world, disk)).map((each) => [each.id, each]));
  const [tieOfUser] = [...users.values()].flatMap((user) => findTie(world, user, start.row.node) ?? []);
  return {
    first: disks[0] ?? start,
    disks,
    volumes: disks.flatMap(({ id }) => volumesOnDisk(world, id)),
    users: [...users.values()],
    placements: [...placements.values()],
    tie: tieOfUser ?? findTieOfCopy(world, disks),
  };
}

/** Whether the disk is to have another node. That of a silent node stays until a fence has proven that nothing writes to it. */
export function mustLeave(world: World, disk: CloudDisk): boolean {
  const node = disk.row.node ?? "";
  const isUsable = isUsableOnNode(world, disk.row);
  if (isUsable && findCandidate(world, node)?.unavailable === "duty") return true;
  if (placementsOnDisk(world, disk).length > 0) return false;
  const set = findDiskSet(world, disk);
  if (set.placements.length > 0) return false;
  if (!isUsable) return set.disks.every(({ row }) => isLetGo(world, row));
  const tiedNode = set.tie?.node;
  if (tiedNode !== undefined && tiedNode !== node) return true;
  return listWantedUsers(set).some((user) => cannotStartOn(world, user, node));
}

export const listWantedUsers = ({ users }: DiskSet): readonly DiskUser[] =>
  users.filter(({ workload, slot }) => wantsInstance(workload.row, slot));

/** Whether an instance, a job or a deletion waits for the disks. Nobody pays for a machine only to keep idle disks attached. */
export function isAwaited(world: World, set: DiskSet): boolean {
  const hasWork = ({ id, row }: Volume): boolean =>
    row.wanted === "deleted" || world.by(volumeJobs, "volume", id).some((job) => isOpen(job.row) && job.row.dueAt === null);
  return listWantedUsers(set).length > 0 || set.volumes.some(hasWork);
}

export const roomOfSet = (world: World, set: DiskSet): Reservation =>
  listWantedUsers(set).reduce((sum, { workload }) => plus(sum, reservationIn(world, workload.row.spec.template)), noReservation);

export const nameOf = ({ workload, slot }: DiskUser): string => `${workload.id}.${slot}`;

/** A daemon has no instance that could follow a disk. */
function listUsers(world: World, { id, row }: Volume): readonly DiskUser[] {
  const members = groupOfVolume(world, id).members.map((member) => member.id);
  const names = new Set([...workloadsOfVolume(world, id), ...(row.readers ?? []), ...members]);
  return [...names].flatMap((name) => {
    const workload = world.get(workloads, name);
    if (workload === undefined || isRemoved(workload.row.wanted) || workload.row.spec.type === "daemon") return [];
    const { replicas, template } = workload.row.spec;
    const hasVolume = (slot: string): boolean =>
      row.attachedTo === `${name}.${slot}` || template.volumes.some((entry) => volumeIdOf(name, slot, entry) === id);
    const slots = Array.from({ length: replicas }, (_, slot) => String(slot));
    return slots.filter((slot) => members.includes(name) || hasVolume(slot)).map((slot) => ({ workload, slot }));
  });
}

export function volumesOfUser(world: World, user: DiskUser): readonly Volume[] {
  const { template } = specWithDisks(world, nameOf(user), user.workload.row.spec);
  return volumesOf(world, user.workload.id, user.slot, template.volumes);
}

function findTie(world: World, user: DiskUser, node: string | null): DiskSet["tie"] {
  const { workload, slot } = user;
  if (node !== null && hasHomeNode(workload.row.spec) && findCandidate(world, node) !== undefined)
    return { node, why: `${nameOf(user)} stays on ${node}` };
  const rootDisk = listKeptRootDisks(world, workload.id).find(({ row }) => row.slot === slot)?.row;
  if (rootDisk !== undefined) return { node: rootDisk.node, why: `${nameOf(user)} has its root disk on ${rootDisk.node}` };
  const other = volumesOfUser(world, user).find(({ row }) => {
    if (isShared(row.driver) || row.node === unbound) return false;
    const disk = findDisk(world, row);
    // A disk on a dead node will follow this one.
    return disk === undefined || (disk.row.node !== node && isResponding(world, disk.row.node ?? ""));
  });
  return other && { node: other.row.node, why: `${nameOf(user)} also needs ${other.id} on ${other.row.node}` };
}

function findTieOfCopy(world: World, disks: readonly CloudDisk[]): DiskSet["tie"] {
  const [migration] = disks.flatMap((disk) => listKeptCopies(world, disk));
  const node = migration?.row.source.node ?? "";
  return isResponding(world, node) ? { node, why: `${node} keeps a copy from migration ${migration?.id} on it` } : undefined;
}

/** Whether no running host can have the disk mounted. */
function isLetGo(world: World, { attachment }: CloudDiskRow): boolean {
  if (attachment === null || attachment.phase === "attaching" || attachment.phase === "detaching") return true;
  return isProvenOff(world, attachment);
}

const lacksOfRoom = new Set(["cpu", "memory", "disk", "full", "port"]);

function cannotStartOn(world: World, { workload }: DiskUser, node: string): boolean {
  const reasons = world.get(auctions, workload.id)?.row.reasons ?? [];
  return !mayKeepWork(world, node, workload.row.spec.constraints) || reasons.some(({ reason }) => lacksOfRoom.has(reason));
}
