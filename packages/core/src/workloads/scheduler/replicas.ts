/** Replicated volumes: what a promotion would lose, and when it may happen (docs/internals/storage/volumes.md). */
import { agents } from "../../cluster/agent/state.ts";
import { isProven } from "../../fencing/fence/state.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { placements, workloadOf, type Placement } from "../placement/state.ts";
import { spanText } from "../../kernel/text/span-text.ts";
import { VolumePromotionAbandoned, VolumePromotionOrdered, VolumeReplicaDropped } from "../../storage/volume/events.ts";
import { volumes, writerOf, type Volume } from "../../storage/volume/state.ts";
import { entryFor, slotOf } from "../spec/storage.ts";
import type { Replication, WorkloadSpec } from "../spec/spec.ts";
import { wantsInstances, workloads } from "../workload/state.ts";
import { candidateOf, ineligibility, mismatch } from "./eligibility.ts";
import { isReady } from "./instances.ts";
import { choiceCommand, rivalOf, rivalText } from "./rival.ts";

/** A lost replica is replaced when a copy is overdue by so much. */
const overdueMs = 600_000;

/** The workload that the volume belongs to. */
export const workloadOfVolume = (world: World, id: string): string => world.get(volumes, id)?.row.workload ?? workloadOf(id);

export const specOfVolume = (world: World, id: string): WorkloadSpec | undefined =>
  world.get(workloads, workloadOfVolume(world, id))?.row.spec;

/** What its workload's spec says about it. */
export const entryOfVolume = (world: World, id: string) =>
  entryFor(workloadOfVolume(world, id), specOfVolume(world, id)?.template.volumes ?? [], id);

export const replicationOf = (world: World, id: string): Replication | undefined => entryOfVolume(world, id)?.replication;

const placementsOf = (world: World, id: string): readonly Placement[] =>
  world.by(placements, "instance", `${workloadOfVolume(world, id)}.${slotOf(id)}`);

export const userOfVolume = (world: World, id: string): Placement | undefined =>
  placementsOf(world, id).find(({ row }) => row.ended === null);

/** For how long, at most, the instance has written what the replica lacks. Null: the replica has no copy. */
export function lossOf(world: World, { id, row }: Volume, now: number): number | null {
  const copy = row.replica?.copy ?? null;
  if (copy === null) return null;
  const ends = placementsOf(world, id).map((each) => (each.row.ended === null ? now : each.row.since));
  return Math.max(0, Math.ceil((ends.length === 0 ? now : Math.max(...ends)) - copy.asOf));
}

/** Whether the node answers; with an incarnation, whether that box does. */
export function answers(world: World, node: string, incarnation?: number): boolean {
  const box = candidateOf(world, node)?.incarnation;
  if (box === undefined || box !== (incarnation ?? box)) return false;
  return world.get(agents, node)?.row.contact === "reachable" && !isProven(world, node, box);
}

/** Why the replica cannot become the primary now, or null. */
export function promotionRefusal(world: World, volume: Volume): Rejection | null {
  const [{ id }, { node, replica, wanted }, rival] = [volume, volume.row, rivalOf(world, volume)];
  const show = `see: aether volume show ${id}`;
  if (rival !== undefined) return reject("conflict", rivalText(volume, rival), `first: ${choiceCommand(id, rival)}`);
  if (wanted === "deleted") return reject("conflict", `volume ${id} is being deleted`, show);
  if (replica === null || replica.copy === null) return reject("conflict", `volume ${id} has no replica with a copy`, show);
  if (!answers(world, replica.node, replica.incarnation))
    return reject(
      "conflict",
      `the replica of ${id} is on ${replica.node}, which does not answer`,
      `see: aether node show ${replica.node}`,
    );
  const { source } = replica.copy;
  const isOff = isProven(world, node, source) || candidateOf(world, node)?.incarnation !== source;
  if (isOff && userOfVolume(world, id) === undefined) return null;
  return reject(
    "conflict",
    `nothing proves that ${node} has stopped writing to ${id}`,
    `first: aether fence start ${node} --reason TEXT`,
  );
}

export const promotionOrder = (world: World, { id }: Volume, lossMs: number): DomainEvent =>
  VolumePromotionOrdered.of(id, { lossMs, generation: currentGeneration(world)?.generation ?? 1 });

/** What follows the reason of an instance that waits for the volume's node. */
export function replicaAdvice(world: World, volume: Volume, now: number): string {
  const [{ id, row }, lossMs] = [volume, lossOf(world, volume, now)];
  if (lossMs === null) return ", and has the only copy";
  const refusal = promotionRefusal(world, volume);
  const next = refusal === null ? `to go on with it: aether volume promote ${id}` : refusal.hint;
  return `. The replica on ${row.replica?.node} lacks up to ${spanText(lossMs)} of writes; ${next}`;
}

/** The step that follows from the rows alone, or null. */
export function reviewReplica(world: World, volume: Volume, now: number): DomainEvent | null {
  const { id } = volume;
  const { node, replica, promotion, wanted } = volume.row;
  const workload = world.get(workloads, writerOf(volume))?.row;
  if (replica === null || workload === undefined || wanted === "deleted") return null;
  const [holder, replication, { constraints }] = [candidateOf(world, replica.node), replicationOf(world, id), workload.spec];
  const hasLeft = holder?.incarnation !== replica.incarnation;
  if (promotion !== null)
    return hasLeft || answers(world, node, replica.copy?.source) ? VolumePromotionAbandoned.of(id, { fault: null }) : null;

  // Only an instance that serves shows that the primary has the data.
  if (placementsOf(world, id).some((each) => isReady(world, each)) && answers(world, node)) {
    if (replication === undefined) return VolumeReplicaDropped.of(id, { unwanted: true });
    const isOverdue = replica.copy === null || now > replica.copy.asOf + replication.everyMs + overdueMs;
    const isLost = isOverdue && world.get(agents, replica.node)?.row.contact === "lost";
    return hasLeft || isLost || mismatch(holder, constraints) !== null ? VolumeReplicaDropped.of(id, { unwanted: false }) : null;
  }

  const lossMs = lossOf(world, volume, now) ?? Infinity;
  if (hasLeft || !wantsInstances(workload) || lossMs > (replication?.maxLossMs ?? -1)) return null;
  // After a failed promotion a person decides.
  if (replica.unpackFault !== null || ineligibility(holder, constraints) !== null) return null;
  const isFenced = isProven(world, node, replica.copy?.source ?? -1);
  return isFenced && promotionRefusal(world, volume) === null ? promotionOrder(world, volume, lossMs) : null;
}
