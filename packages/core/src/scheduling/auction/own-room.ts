/**
 * An update that needs no more than the placement that it replaces keeps that room, even if its tenant is over its quota or its node is
 * overcommitted. It makes neither worse, and it may be the step that mends them.
 */
import type { World } from "../../kernel/world.ts";
import type { Reservation } from "../../workloads/bid/protocol.ts";
import type { NoBid } from "../../workloads/bid/score.ts";
import { placements } from "../../workloads/placement/state.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { findCandidate, ineligibility } from "../../workloads/placement/eligibility.ts";
import { ownRoomOf, type PendingInstance } from "../plan/pending-instance.ts";
import { hasSeveralUsers } from "../../workloads/capacity/volume-growth.ts";
import type { WantedVolume } from "../../workloads/successor/events.ts";

/** The score of a node that has no room beyond the instance's own. */
export const lowestScore = 1;

export const isLackOfRoom = ({ reason }: NoBid): boolean => ["cpu", "memory", "disk", "full"].includes(reason);

/**
 * The node on which the instance keeps its room, if there is one. `demands` are what it asks of a node and of its tenant. The answer is
 * the same before and after the placement stops, so that the instance can start again.
 */
export function findKeptNode(
  world: World,
  spec: WorkloadSpec,
  pending: PendingInstance,
  demands: readonly Reservation[],
): string | undefined {
  const node = ownRoomOf(pending)?.node;
  const replaced = pending.held === undefined ? pending.replaces : world.get(placements, pending.held.row.replaces);
  if (node === undefined || replaced?.row.node !== node || replaced.row.tenant !== spec.tenant) return undefined;
  const isTiedElsewhere = pending.node !== undefined && pending.node !== node;
  if (pending.avoid.includes(node) || isTiedElsewhere) return undefined;
  const candidate = findCandidate(world, node);
  if (candidate === undefined || ineligibility(candidate, spec.constraints) !== null) return undefined;
  return demands.every((demand) => fitsInto(replaced.row.reservation, demand)) ? node : undefined;
}

export const fitsInto = (held: Reservation, asked: Reservation): boolean =>
  asked.cpuMillis <= held.cpuMillis &&
  asked.memoryBytes <= held.memoryBytes &&
  // Memory without a balloon weighs more on a node.
  asked.memoryBytes - asked.balloonBytes <= held.memoryBytes - held.balloonBytes &&
  asked.diskBytes <= held.diskBytes &&
  asked.units <= held.units &&
  Object.values(asked.pooled ?? {}).every((bytes) => bytes <= 0);

/** Another user may enlarge a volume while this instance's old placement runs on, so that placement's disk is not free for the growth. */
export function withKeptDisk(reservation: Reservation, pending: PendingInstance, growing: readonly WantedVolume[]): Reservation {
  if (pending.seeks !== "successor" || !growing.some(hasSeveralUsers)) return reservation;
  const oldDiskBytes = pending.replaces?.row.reservation.diskBytes ?? 0;
  return { ...reservation, diskBytes: Math.max(oldDiskBytes, reservation.diskBytes) };
}
