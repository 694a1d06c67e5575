/** The disks of a virtual machine: which a backup takes, and which still have a snapshot (docs/internals/storage.md). */
import type { World } from "../../../../kernel/world.ts";
import { nameOfVolume } from "../../../../workloads/names/resolve.ts";
import { asRunning, type Workload } from "../../../../workloads/placement/instances.ts";
import { workloadOfVolume } from "../../../../workloads/placement/volume-users.ts";
import { firmwarePath } from "../../../../workloads/spec/firmware.ts";
import type { Template, WorkloadSpec } from "../../../../workloads/spec/spec.ts";
import { isReader, slotOf, storageOf, volumeIdOf, asDeclared } from "../../../../workloads/spec/storage.ts";
import { workloads } from "../../../../workloads/workload/state.ts";
import { bootFilesOf } from "../../../job/machine-files.ts";
import type { VmTask } from "../../../job/shapes.ts";
import { volumeJobs } from "../../../job/state.ts";
import { snapshotNameOf, type VmSnapshot } from "../../../vm-snapshot/state.ts";
import { entryOfVolume } from "../../../volume/replicas.ts";
import { volumes, writerOf } from "../../../volume/state.ts";
import { declarationOf, listSnapshots } from "../../target.ts";
import { diskExcess } from "../../snapshot-quota.ts";
import type { Terms } from "../../../job/events.ts";

export interface MachineDisk {
  readonly name: string;
  readonly volume: string;
}

/** The instance's own volumes, without those that it only reads. */
export const listMachineDisks = (workload: string, slot: string, { template }: WorkloadSpec): readonly MachineDisk[] =>
  template.volumes.flatMap((entry) => (isReader(entry) ? [] : { name: entry.name, volume: volumeIdOf(workload, slot, entry) }));

/** A disk that the machine has not run with yet has nothing to back up. */
export function hasData(world: World, { volume }: MachineDisk): boolean {
  const row = world.get(volumes, volume)?.row;
  return row?.wanted === "kept" && row.used;
}

/** The fields of a backup's or a restore's job that say which disks it has. */
export const diskFields = (disks: readonly MachineDisk[]): Pick<VmTask, "disks" | "names"> => ({
  disks: disks.map(({ volume }) => volume),
  names: disks.map(({ name }) => name),
});

export const machineTaskOf = ({ id, row }: Workload, slot: string, disks: readonly MachineDisk[]): VmTask => ({
  instance: `${id}.${slot}`,
  revision: row.revision,
  ...diskFields(disks),
});

/** For a backup of the volume with the machine's other disks that the policy covers. The job is one of the first disk. */
export function findMachineTask(world: World, volume: string): VmTask | undefined {
  const workload = world.get(workloads, workloadOfVolume(world, volume));
  if (workload?.row.spec.template.kind !== "vm") return undefined;
  const slot = slotOf(volume);
  const { spec } = asRunning(world, workload, slot).row;
  const disks = listMachineDisks(workload.id, slot, spec).filter((disk) => hasData(world, disk) && isScheduled(spec, disk));
  // A disk that a waiting update drops has no due times any more.
  const first = disks.find((disk) => entryOfVolume(world, disk.volume) !== undefined)?.volume;
  if (!disks.some((disk) => disk.volume === volume) || first === undefined) return undefined;
  const inOrder = disks.toSorted((a, b) => Number(b.volume === first) - Number(a.volume === first));
  return machineTaskOf(workload, slot, inOrder);
}

/** The firmware's volume goes with the root disk. No file names it, and an encrypted root disk may not open without its TPM. */
function isScheduled({ backup, template }: WorkloadSpec, disk: MachineDisk): boolean {
  const isNamed = (name = ""): boolean => backup?.volumes?.includes(name) !== false;
  const nameAt = (path: string) => template.volumes.find((entry) => entry.path === path)?.name;
  return isNamed(disk.name) || (disk.name === nameAt(firmwarePath) && isNamed(nameAt("/")));
}

/** Whether the node backs up a machine that needs the artifact. A machine that is off has no placement that would grant it. */
export const isBackedUpOn = (world: World, node: string, digest: string): boolean =>
  world
    .by(volumeJobs, "view", node)
    .flatMap(({ row }) => (row.order?.definition === undefined ? [] : bootFilesOf(row.order.definition.template)))
    .some((file) => file.digest === digest);

/** The disks that still have the snapshot. A volume loses its snapshots when it is removed, or gets another primary. */
export const disksWith = (world: World, { id, row }: VmSnapshot): readonly string[] =>
  row.disks.filter((disk) =>
    listSnapshots(world, disk).some(({ name, at }) => name === snapshotNameOf(id) && at === row.takenAt),
  );

/** Why the snapshot can be neither reverted to nor cloned, or null. */
export function explainUnusable(world: World, snapshot: VmSnapshot): string | null {
  const kept = disksWith(world, snapshot);
  const workload = snapshot.id.split(".", 1).join();
  for (const disk of snapshot.row.disks) {
    const volume = world.get(volumes, disk);
    if (volume === undefined || !kept.includes(disk)) return `${nameOfVolume(world, disk)} no longer has it`;
    if (writerOf(volume) !== workload) return `${nameOfVolume(world, disk)} belongs to another workload now`;
  }
  return null;
}

/** The snapshot's template, with each volume's present size and storage: a volume cannot shrink, and may have moved. */
export function templateOfSnapshot(world: World, { id, row: { template } }: VmSnapshot): Template {
  const [workload = "", slot = ""] = id.split(".");
  const present = template.volumes.map((entry) => {
    const row = isReader(entry) ? undefined : world.get(volumes, volumeIdOf(workload, slot, entry))?.row;
    const { location: _location, options: _options, ...rest } = entry;
    return row === undefined ? entry : { ...rest, ...asDeclared(row), sizeBytes: Math.max(entry.sizeBytes, row.sizeBytes) };
  });
  return { ...template, volumes: present };
}

export const diskTermsOf = (world: World, disks: readonly string[]): NonNullable<Terms["disks"]> =>
  disks.flatMap((volume) => {
    // A restore makes the volumes that are only declared.
    const row = world.get(volumes, volume)?.row ?? declarationOf(world, volume);
    return row === undefined ? [] : { volume, ...storageOf(row), sizeBytes: row.sizeBytes };
  });

/** Why the tenant may not have a copy of these disks, or null. */
export function cloneExcess(world: World, tenant: string | null, disks: readonly string[]): string | null {
  const diskBytes = diskTermsOf(world, disks).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const excess = diskExcess(world, tenant, diskBytes);
  return excess && `with the clone's disks, ${excess}`;
}
