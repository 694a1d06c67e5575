/** Which placements must leave their nodes, and the exceptions that let a drain come to its end. planner.ts acts on the answers. */
import type { World } from "../../kernel/world.ts";
import { isActive, placements, type Placement, type PlacementRow } from "../../workloads/placement/state.ts";
import { agents } from "../../cluster/agent/state.ts";
import { groupOfSpec } from "../../storage/claim/application-volumes.ts";
import { volumesOfGroup } from "../../storage/claim/volume-group.ts";
import { isReader, isShared } from "../../workloads/spec/storage.ts";
import { isKnownEmpty, volumesOf, type Volume } from "../../storage/volume/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { findCandidate, mayKeepWork } from "../../workloads/placement/eligibility.ts";
import { isReady, type Instance, type Workload } from "../../workloads/placement/instances.ts";
import { mayOverlap } from "./overlap.ts";
import { findOwnerNode } from "./shared-network.ts";
import { listKeptRootDisks } from "../../workloads/placement/own-files.ts";
import { explainComingSwitchover } from "../../storage/standby/switchover.ts";
import { disksOfPlacement } from "../../storage/cloud-disk/users.ts";
import { isLeavingAsSpare } from "../../maintenance/node-scaling/state.ts";

/** Whether a move was requested, or the node is no agent that takes work any more, is off duty, or does not match the constraints. */
export function mustLeaveNode(world: World, workload: Workload, { row }: Placement): boolean {
  // A side container follows the owner of its network.
  const ownerNode = findOwnerNode(world, workload.row.spec);
  if (ownerNode !== undefined && ownerNode !== row.node) return true;
  return row.moving || !mayKeepWork(world, row.node, workload.row.spec.constraints);
}

/** Any duty other than "on-duty" counts as a drain. */
export const isOnDrainingNode = (world: World, { row }: Placement): boolean =>
  findCandidate(world, row.node)?.unavailable === "duty";

/**
 * A drain must be able to empty a node, so it stops an instance that can run nowhere else, such as one whose volume is there.
 * An instance that can overlap with a second placement is never stopped so. Nor is one that leaves for another cause, such as a constraint.
 */
export function mayStopWithoutSuccessor(world: World, placement: Placement): boolean {
  // A drain that is only to save a machine is undone instead.
  const agent = world.get(agents, placement.row.node)?.row;
  if (agent !== undefined && isLeavingAsSpare(agent)) return false;
  const isNodeLeaving = isOnDrainingNode(world, placement) || findCandidate(world, placement.row.node) === undefined;
  return isNodeLeaving && !mayOverlap(world, placement);
}

/** Whether its volumes are about to leave their node for that of a database's standby. */
export const awaitsSwitchover = (world: World, { id, row: { spec } }: Workload, { row }: Placement): boolean =>
  spec.template.failoverMs === 0 &&
  volumesOf(world, id, row.slot, spec.template.volumes).some((volume) => explainComingSwitchover(world, volume) !== null);

/** Whether its cloud disks have a target, or may yet find one. Their move then stops it (migration/disk/move.ts). */
export const awaitsDiskMove = (world: World, placement: Placement): boolean =>
  disksOfPlacement(world, placement.row).some(({ row }) => {
    const isUndecided = row.state === "kept" && row.delay === undefined && isOnDrainingNode(world, placement);
    return row.target !== undefined || isUndecided;
  });

/** Whether the drain of the volume's node is to move it, and has not found that it cannot. */
export function isDrainedAway(world: World, { row }: Volume): boolean {
  const order = world.get(agents, row.node)?.row.volumeMoves;
  const isTied = row.wanted === "kept" && !isShared(row.driver) && row.drbd === undefined && !isKnownEmpty(world, row);
  return order !== undefined && isTied && row.leftByDrain?.order !== order;
}

/**
 * The instance's volumes, and those of its group, that a drain is to move. It runs on meanwhile, until the migration stops it for the last
 * changes. A machine waits for none: its live migration takes its volumes along, and otherwise they move when it has stopped.
 */
export function listAwaitedVolumes(world: World, { id, row: { spec } }: Workload, { row }: Placement): readonly Volume[] {
  if (spec.template.kind === "vm" || world.get(agents, row.node)?.row.volumeMoves === undefined) return [];
  const written = spec.template.volumes.filter((entry) => !isReader(entry));
  const needed = [...volumesOf(world, id, row.slot, written), ...volumesOfGroup(world, groupOfSpec(world, spec))];
  return needed.filter((volume) => volume.row.node === row.node && isDrainedAway(world, volume));
}

/**
 * Whether instances are down, and all of them only wait for their volumes on the placement's draining node. Such instances come back only
 * after the drain, so they must not hold it up: the placement then stops beyond `maxUnavailable`, though never below `min_available`.
 */
export function isBudgetHeldByDrain(
  world: World,
  workload: Workload,
  placement: Placement,
  downInstances: readonly Instance[],
): boolean {
  if (downInstances.length === 0 || !isOnDrainingNode(world, placement)) return false;
  return downInstances.every(({ slot }) => hasDataOn(world, workload, slot, placement.row.node));
}

/**
 * A ready instance whose data is on a draining node, and whose service some workload names in `uses`, stops only when the clients on that
 * node have left. Without the service, the clients' successors would never become ready, and their jobs would never end.
 */
export function mustOutstayClients(world: World, workload: Workload, placement: Placement): boolean {
  const { node, slot } = placement.row;
  if (!isOnDrainingNode(world, placement) || !isReady(world, placement) || !hasDataOn(world, workload, slot, node)) return false;
  const isUsed = world.countBy(workloads, "uses", workload.row.spec.service ?? workload.id) > 0;
  return isUsed && world.by(placements, "node", node).some(({ row }) => isClient(world, row));
}

/**
 * A job or service that uses any service counts, since it may need this one through another. Exclusive services do not count, so that no
 * service waits for another that waits. Daemons do not count either: a drain stops them last.
 */
function isClient(world: World, row: PlacementRow): boolean {
  const canBeAwaited = row.workloadType === "job" || (row.workloadType === "service" && row.exclusive !== true);
  if (!canBeAwaited || !isActive(row)) return false;
  const usedServices = world.get(workloads, row.workload)?.row.spec.template.uses;
  return usedServices !== undefined && usedServices.length > 0;
}

/** Whether the instance has its root disk on this node, or a volume that is not on shared storage. */
function hasDataOn(world: World, workload: Workload, slot: string, node: string): boolean {
  if (listKeptRootDisks(world, workload.id).some(({ row }) => row.slot === slot && row.node === node)) return true;
  const ownVolumes = volumesOf(world, workload.id, slot, workload.row.spec.template.volumes);
  return ownVolumes.some(({ row }) => !isShared(row.driver) && row.node === node && !isKnownEmpty(world, row));
}
