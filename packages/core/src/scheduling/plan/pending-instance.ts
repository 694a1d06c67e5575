/** An instance that needs a node, and what stands in the way of its auction. */
import { backoffMs } from "../../kernel/backoff.ts";
import type { World } from "../../kernel/world.ts";
import { attachmentNeeds, specWithDisks } from "../../workloads/placement/disks.ts";
import type { Placement, PlacementRow } from "../../workloads/placement/state.ts";
import { asMigrated, unbound, volumes, volumesOf, type Volume } from "../../storage/volume/state.ts";
import { isPlugged, storageKey, volumeIdOf, driverNeed } from "../../workloads/spec/storage.ts";
import type { Instance, Workload } from "../../workloads/placement/instances.ts";
import type { Claimant } from "../../storage/claim/volume-claims.ts";
import { allCopyHolders } from "../../migration/volume/state.ts";
import type { Successor } from "../../workloads/successor/state.ts";
import { needsOfGroup, type Group } from "../../storage/claim/volume-group.ts";
import { requestOfInstance, type DiskRequest } from "../../storage/cloud-disk/allocate.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { tiesInstance } from "../../storage/volume/empty-volumes.ts";
import { findEarlierWait } from "./earlier-placements.ts";
import type { Obstacle } from "./obstacle.ts";
import { findHomeObstacle, findTiedNode } from "./tied-node.ts";
import { afterHandover, explainUnreadyData, findVolumeObstacle } from "./volume-waits.ts";

export interface PendingInstance {
  readonly slot: string;
  readonly serial: number;
  /** The only node that can take it: a daemon's, that of its volumes, the home of one that stays, or the one whose trial waits for it. */
  readonly node: string | undefined;
  /** What the node must provide, besides the needs of the template. */
  readonly needs: readonly string[];
  readonly avoid: readonly string[];
  /** The placement that it takes over from. */
  readonly replaces: Placement | undefined;
  /** How many of its placements in a row were refused by their nodes. */
  readonly refusals: number;
  /** `successor`: `replaces` runs on, and the auction only chooses the node that is to take over when it has stopped. */
  readonly seeks: "placement" | "successor";
  /** The ended placements that have its own files. Their node is asked first. */
  readonly fileHolders?: readonly Placement[];
  /** The node that holds room for it as its successor. */
  readonly held?: Successor;
  /** The instances that will have to follow it to its node, because they share its volumes. It is among them. */
  readonly group?: Group;
  /** Its new volumes that are to get a cloud disk. */
  readonly diskRequest?: DiskRequest;
  /** The workload with the earlier revision that the instance is to run again (kept-release.ts). */
  readonly keptRelease?: Workload;
}

/** What the ledger has reserved for the instance itself. That room counts as free in its auction, and its node is asked first. */
export const ownRoomOf = ({ seeks, replaces, held }: Pick<PendingInstance, "seeks" | "replaces" | "held">) =>
  (seeks === "successor" ? replaces : held)?.row;

/** The node that wins the instance's auction if it bids at all: that of its own room, or else that of its own files. */
export const preferredNodeOf = (pending: PendingInstance): string | undefined =>
  ownRoomOf(pending)?.node ?? pending.fileHolders?.at(-1)?.row.node;

const avoidedMs = 30_000;
const refusalsBeforeBackoff = 3;
const refusedMs = 5_000;
const refusedMsMax = 900_000;

/**
 * What the instance's auction needs, or what it waits for. Null: a node in contact is stopping its previous placement, and its receipt will
 * follow. `leaving` is the placement for which a successor is sought, and which `instance` shows as stopped. `successor` holds room for
 * an instance that has stopped.
 *
 * The first step that finds an obstacle answers, so an operator reads the cause that has to go first:
 * 1. Something of the instance may still run (earlier-placements.ts). Until that has ended, no node may have the instance.
 * 2. A job has not finished its data (volume-waits.ts).
 * 3. Nodes have refused it several times in a row, so it backs off.
 * 4. The node to which it is tied lacks its owner's network or its root disk (tied-node.ts).
 * 5. A volume cannot be used on that node (volume-waits.ts).
 * 6. That node is its home, and cannot run it.
 *
 * The first three hold whatever the node is. The others need the node that step 4 finds.
 */
export function findPendingInstance(
  world: World,
  workload: Workload,
  instance: Instance,
  now: number,
  leaving?: Placement,
  successor?: Successor,
): PendingInstance | Obstacle | null {
  const { slot, placements, active } = instance;
  const name = `${workload.id}.${slot}`;
  const spec = specWithDisks(world, name, workload.row.spec);
  const claimant = { workload: workload.id, slot, spec };

  const earlierWait = findEarlierWait(world, name, workload.row.spec, spec, placements);
  if (earlierWait === "stopping") return null;
  if (earlierWait !== null) return earlierWait;

  const unreadyData = explainUnreadyData(world, claimant);
  if (unreadyData !== null) return { reason: "volume", detail: unreadyData };

  const last = placements[0]?.row;
  const refusals = last !== undefined && isRefusal(workload, instance, last) ? (last.refusals ?? 0) + 1 : 0;
  const backoff = findBackoff(last, refusals, now);
  if (backoff !== null) return backoff;

  const tying = volumesOf(world, workload.id, slot, spec.template.volumes).filter((volume) => tiesInstance(world, volume));
  const data = leaving === undefined ? tying : tying.map((volume) => afterHandover(world, volume, spec.constraints));
  const { node, group, fileHolders, obstacle: tieObstacle } = findTiedNode(world, workload, spec, instance, data, successor);
  if (tieObstacle !== null) return tieObstacle;

  const volumeObstacle = findVolumeObstacle(world, claimant, { data, tiedNode: node, leaving }, now);
  if (volumeObstacle !== null) return volumeObstacle;

  const homeObstacle = findHomeObstacle(world, name, node, spec);
  if (homeObstacle !== null) return homeObstacle;

  const groupNeeds = group === undefined ? [] : needsOfGroup(world, group);
  const diskRequest = requestOfInstance(world, claimant);
  return {
    slot,
    serial: (last?.serial ?? 0) + 1,
    node,
    needs: [...groupNeeds, ...listVolumeNeeds(claimant, tying)],
    avoid: node === undefined ? [...listStaleCopyNodes(world, claimant), ...listAvoidedNodes(workload, instance, now)] : [],
    replaces: leaving ?? active[0],
    refusals,
    seeks: leaving === undefined ? "placement" : "successor",
    ...(group && { group }),
    ...(diskRequest && { diskRequest }),
    ...(fileHolders.length > 0 && { fileHolders }),
  };
}

function isRefusal({ row: { run, revision } }: Workload, { active }: Instance, placement: PlacementRow): boolean {
  if (placement.run !== run || placement.revision !== revision) return false;
  // A move that fails is repeated as slowly as a refusal.
  const isFailedMove = placement.retired && active.length > 0;
  return placement.ended === "refused" || isFailedMove;
}

function findBackoff(last: PlacementRow | undefined, refusals: number, now: number): Obstacle | null {
  if (last === undefined || refusals < refusalsBeforeBackoff) return null;
  const until = last.since + backoffMs(refusedMs, refusals - refusalsBeforeBackoff, refusedMsMax);
  if (now >= until) return null;
  return { reason: "refused", detail: `${refusals} times in a row, last by ${last.node}: ${last.report?.state.message}`, until };
}

/** The nodes that the instance is moving away from, and those that it has lately left or been refused by. */
function listAvoidedNodes(workload: Workload, instance: Instance, now: number): readonly string[] {
  const isAvoided = ({ row }: Placement): boolean => {
    if (row.ended === null) return row.moving;
    return (row.moving || isRefusal(workload, instance, row)) && now < row.since + avoidedMs;
  };
  return instance.placements.filter(isAvoided).map(({ row }) => row.node);
}

/** A node that has yet to delete a migration's copy of a purged volume would take that copy for the new one. */
const listStaleCopyNodes = (world: World, { workload, slot, spec }: Claimant): readonly string[] =>
  spec.template.volumes
    .map((entry) => volumeIdOf(workload, slot, entry))
    .filter((id) => {
      const volume = world.get(volumes, id);
      return volume === undefined || volume.row.node === unbound;
    })
    .flatMap((id) => allCopyHolders(world, id));

function listVolumeNeeds({ workload, slot, spec }: Claimant, tying: readonly Volume[]): readonly string[] {
  return spec.template.volumes.flatMap((entry) => {
    const volume = tying.find(({ id }) => id === volumeIdOf(workload, slot, entry));
    if (volume === undefined) return [];
    const { id, row } = volume;
    // A node cannot look into a cloud disk that is still on its way. Its start refuses a used volume without data.
    if (isOnCloudDisk(row.driver)) return [driverNeed(row)];
    const ofData = row.used ? [`volume:${storageKey(asMigrated(entry, row))}:${id}`] : [];
    return isPlugged(entry) ? [...attachmentNeeds(row), ...ofData] : ofData;
  });
}
