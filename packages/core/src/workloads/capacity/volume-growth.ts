/**
 * The room that new and growing volumes take, and the part of it that successors hold. Without that hold, two instances could stop for the
 * same room. A successor names sizes, and the growth follows from the volumes' rows: a volume that another user has grown takes no more.
 */
import type { World } from "../../kernel/world.ts";
import type { VolumeRow } from "../../storage/volume/row.ts";
import { findCandidate } from "../placement/eligibility.ts";
import { asMigrated, isKnownEmpty, unbound, volumes } from "../../storage/volume/state.ts";
import { noReservation, plus, type Reservation, type Room } from "../bid/protocol.ts";
import { roomFor } from "../spec/storage.ts";
import type { WantedVolume } from "../successor/events.ts";
import { successors, type Successor } from "../successor/state.ts";

export const hasSeveralUsers = (volume: WantedVolume): boolean => volume.hasSeveralUsers === true;

export function isGrowing(world: World, { id, sizeBytes }: WantedVolume): boolean {
  const row = world.get(volumes, id)?.row;
  return row === undefined || needsNode(world, row) || row.sizeBytes < sizeBytes;
}

/** A standalone volume has no node at first, and an empty one begins anew when its node takes no work. Both count for their tenant already. */
export const needsNode = (world: World, row: VolumeRow): boolean =>
  row.node === unbound || (isKnownEmpty(world, row) && findCandidate(world, row.node)?.unavailable !== null);

/** What these volumes add to a node's storage, or to their tenant's account. */
export const sumGrowth = (world: World, wanted: readonly WantedVolume[], index: "node" | "tenant"): Reservation =>
  wanted.reduce((sum, volume) => plus(sum, computeGrowth(world, volume, index)), noReservation);

function computeGrowth(world: World, { id, sizeBytes, storage }: WantedVolume, index: "node" | "tenant"): Room {
  const row = world.get(volumes, id)?.row;
  const addedBytes = Math.max(0, sizeBytes - (row?.sizeBytes ?? 0));
  if (index === "tenant") {
    // A replica counts against the tenant's quota too.
    const copies = row?.replica ? 2 : 1;
    return { diskBytes: addedBytes * copies };
  }
  const bytes = row !== undefined && needsNode(world, row) ? sizeBytes : addedBytes;
  // `roomFor` charges the node's disk or a storage pool, and nothing for shared storage.
  return roomFor(asMigrated(storage, row), bytes);
}

/** For each volume's id, the largest size that one of these successors wants. Several users of a volume hold its growth once. */
export function collectHeldVolumes(holders: readonly Successor[]): Map<string, WantedVolume> {
  const largest = new Map<string, WantedVolume>();
  for (const volume of holders.flatMap(({ row }) => row.growingVolumes ?? [])) {
    if (volume.sizeBytes > (largest.get(volume.id)?.sizeBytes ?? 0)) largest.set(volume.id, volume);
  }
  return largest;
}

/** The size that successors hold for the volume, or 0. */
export const findHeldSize = (world: World, id: string): number =>
  collectHeldVolumes(world.by(successors, "volume", id)).get(id)?.sizeBytes ?? 0;

/** The part of these volumes' growth that successors hold already of this node or tenant. */
export function sumHeldGrowth(world: World, wanted: readonly WantedVolume[], index: "node" | "tenant", key: string): Reservation {
  const heldParts = wanted.flatMap((volume) => {
    const holders = world.by(successors, "volume", volume.id).filter(({ row }) => row[index] === key);
    const held = collectHeldVolumes(holders).get(volume.id);
    return held === undefined ? [] : { ...held, sizeBytes: Math.min(held.sizeBytes, volume.sizeBytes) };
  });
  return sumGrowth(world, heldParts, index);
}
