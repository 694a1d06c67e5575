/** What a workload's spec says about a volume's replica, and the room that this takes. */
import type { World } from "../../kernel/world.ts";
import { noReservation, plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { entryFor, slotOf, roomFor } from "../../workloads/spec/storage.ts";
import type { Replication, WorkloadSpec } from "../../workloads/spec/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { asRunning } from "../../workloads/placement/instances.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import type { Volume } from "./state.ts";
import { abilitiesOf, isPooled } from "../../workloads/spec/drivers.ts";
import { isInherited } from "../../cluster/cluster/state.ts";

export const specOfVolume = (world: World, id: string): WorkloadSpec | undefined =>
  world.get(workloads, workloadOfVolume(world, id))?.row.spec;

/** With the template that its instance runs, while an update waits for the next restart. */
export function runningSpecOf(world: World, id: string): WorkloadSpec | undefined {
  const workload = world.get(workloads, workloadOfVolume(world, id));
  return workload && asRunning(world, workload, slotOf(id)).row.spec;
}

/** What its workload's spec says about it. */
export const entryOfVolume = (world: World, id: string) =>
  entryFor(workloadOfVolume(world, id), specOfVolume(world, id)?.template.volumes ?? [], id);

export const replicationOf = (world: World, id: string): Replication | undefined => entryOfVolume(world, id)?.replication;

/** A recovery may have lost a later promotion of such a node, so a list from before it is void. */
export const listObsoleteHolders = (world: World, { promoted }: Volume["row"]): readonly string[] =>
  promoted?.obsoleteOn !== undefined && !isInherited(world, promoted.epoch.index) ? promoted.obsoleteOn : [];

/** The replica of a logical volume lies in the data folder. Its room in the volume group is for the promotion. */
export function replicaRoom({ row }: Volume, bytes: number): Reservation {
  const room = plus(noReservation, roomFor(row, bytes));
  const liesInDataFolder = isPooled(row.driver) && abilitiesOf(row.driver).replicatesBy === "qemu";
  return liesInDataFolder ? plus(room, { diskBytes: bytes }) : room;
}
