/** A drill boots a copy of a machine's backup on some node that has room (docs/internals/storage/machine-backups.md#drills). */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { noReservation, plus } from "../../workloads/bid/protocol.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { quotaExcess } from "../../workloads/capacity/tenant-quota.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { slotOf } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { VolumeJobRequested, type Terms } from "../job/events.ts";
import { parentOf, type VolumeJobRow } from "../job/state.ts";
import { runningSpecOf } from "../volume/replicas.ts";
import { catalogOf } from "./state.ts";
import { listMachineDisks, machineTaskOf } from "./sets/machine/disks.ts";

/** The volume that has the schedule of the instance's drills, and their jobs: its first disk that the schedule backs up. */
export function findDrillVolume(world: World, workload: string, slot: string): string | undefined {
  const spec = world.get(workloads, workload)?.row.spec;
  if (spec === undefined) return undefined;
  return listMachineDisks(workload, slot, spec).find(({ name }) => spec.backup?.volumes?.includes(name) !== false)?.volume;
}

export const isDrillVolume = (world: World, volume: string): boolean =>
  findDrillVolume(world, workloadOfVolume(world, volume), slotOf(volume)) === volume;

/** `jobId` begins with the drill volume. */
export function requestDrill(
  world: World,
  jobId: string,
  backup: string | undefined,
  dueAt: number | null,
): readonly DomainEvent[] {
  const volume = parentOf(jobId);
  const workload = world.get(workloads, workloadOfVolume(world, volume));
  if (workload === undefined) return [];
  const { spec } = workload.row;
  const disk = listMachineDisks(workload.id, slotOf(volume), spec).filter((each) => each.volume === volume);
  const task = { kind: "drill", ...(backup !== undefined && { backup }) } as const;
  return [
    VolumeJobRequested.of(jobId, { task, tenant: spec.tenant ?? null, dueAt, vm: machineTaskOf(workload, slotOf(volume), disk) }),
  ];
}

/** A due time passes without a drill until the machine has its first backup. */
export function planScheduledDrill(world: World, jobId: string, dueAt: number): readonly DomainEvent[] {
  const hasBackup = catalogOf(world, parentOf(jobId)).backups.some(({ machine }) => machine !== undefined);
  return hasBackup ? requestDrill(world, jobId, undefined, dueAt) : [];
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
