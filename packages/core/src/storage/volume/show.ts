import type { World } from "../../kernel/world.ts";
import { writerOf, type Volume } from "./state.ts";
import { estimateLossMs, promotionRefusal, userOfVolume } from "../../workloads/scheduler/volume-failover.ts";
import { findRival } from "../../workloads/scheduler/volume-rival.ts";
import { readersOf } from "../../workloads/scheduler/volume-claims.ts";
import type { VolumeShown } from "./shapes.ts";
import { replicationOf } from "./replicas.ts";

export function showVolume(world: World, volume: Volume, now: number): VolumeShown {
  const { id, row } = volume;
  const { node, driver, sizeBytes, tenant, wanted, replica, promoted, leftovers } = row;
  const rival = findRival(world, volume);
  const declared = replicationOf(world, id);
  const replication = {
    everyMs: declared?.everyMs ?? null,
    maxLossMs: declared?.maxLossMs ?? null,
    node: replica?.node ?? null,
    asOf: replica?.copy?.asOf ?? null,
    bytes: replica?.copy?.bytes ?? null,
    lossMs: estimateLossMs(world, volume, now),
    fault: replica?.unpackFault ?? row.fault,
    promotable: promotionRefusal(world, volume) === null,
    promoting: row.promotion !== null,
  };
  return {
    id,
    node,
    driver,
    sizeBytes,
    tenant,
    deleting: wanted === "deleted",
    inUse: userOfVolume(world, id)?.row.node === node,
    replication: declared === undefined && replica === null ? null : replication,
    promoted: promoted?.lossMs == null ? null : { from: promoted.from, at: promoted.at, lossMs: promoted.lossMs },
    leftovers,
    ...(row.location !== undefined && { location: row.location }),
    ...(rival && { rival: rival.node }),
    workload: writerOf(volume),
    readers: readersOf(world, volume).map((each) => each.id),
  };
}
