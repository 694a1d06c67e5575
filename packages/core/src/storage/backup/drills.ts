/** A drill boots a copy of a machine's backup on some node that has room (docs/internals/storage.md). */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { noReservation, plus } from "../../workloads/bid/protocol.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { quotaExcess } from "../../workloads/capacity/tenant-quota.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { slotOf } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { Terms } from "../job/events.ts";
import { parentOf, type VolumeJobRow } from "../job/state.ts";
import { runningSpecOf } from "../volume/replicas.ts";
import { catalogOf } from "./state.ts";
import { listMachineDisks, machineTaskOf, type MachineDisk } from "./sets/machine/disks.ts";
import { request } from "./request.ts";
import type { VmTask } from "../job/shapes.ts";
import type { Workload } from "../../workloads/placement/instances.ts";

/** The disk that has the schedule of the instance's drills, and their jobs: the first that the schedule backs up. */
export const findDrillDisk = ({ id, row: { spec } }: Workload, slot: string): MachineDisk | undefined =>
  listMachineDisks(id, slot, spec).find(({ name }) => spec.backup?.volumes?.includes(name) !== false);

/** Undefined unless the volume is the disk that has its machine's drills. */
export function findDrillTask(world: World, volume: string): VmTask | undefined {
  const workload = world.get(workloads, workloadOfVolume(world, volume));
  const disk = workload && findDrillDisk(workload, slotOf(volume));
  return workload !== undefined && disk?.volume === volume ? machineTaskOf(workload, slotOf(volume), [disk]) : undefined;
}

/** A due time passes without a drill until the machine has its first backup. */
export function planScheduledDrill(world: World, jobId: string, dueAt: number): readonly DomainEvent[] {
  const vm = findDrillTask(world, parentOf(jobId));
  const hasBackup = catalogOf(world, parentOf(jobId)).backups.some(({ machine }) => machine !== undefined);
  return hasBackup && vm !== undefined ? [request(world, jobId, { kind: "drill" }, dueAt, { vm })] : [];
}

/** Why the tenant's quota has no room for the drill, or null. */
export function drillExcess(world: World, job: VolumeJobRow): string | null {
  if (job.tenant === null) return null;
  const { memoryBytes, diskBytes } = sumAccount(world, "tenant", job.tenant).reserved;
  const reserved = plus({ ...noReservation, memoryBytes, diskBytes }, computeDrillRoom(world, job));
  const excess = quotaExcess(world, job.tenant, { reserved, instances: 0 });
  return excess && `with the drill's copy, ${excess.detail}; stop another instance, or have the quota raised`;
}

/** The copy has holes, so it needs the data of the backup, and the full size of the disks only if that is not known. */
export function computeDrillRoom(world: World, { volume, task }: VolumeJobRow): NonNullable<Terms["room"]> {
  const template = runningSpecOf(world, volume)?.template;
  const named = task.kind === "drill" ? task.backup : undefined;
  const backup = catalogOf(world, volume).backups.findLast(
    ({ id, machine }) => machine !== undefined && (named ?? id).startsWith(id),
  );
  const fullBytes = template?.volumes.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) ?? 0;
  return { memoryBytes: template?.resources.memoryBytes ?? 0, diskBytes: backup?.bytes ?? fullBytes };
}
