/**
 * The standalone volumes that are attached to machines (docs/internals/storage.md). To rules and agents each looks like one
 * more plain disk of the template, so that it is reserved, claimed, fenced and migrated like the others.
 */
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import { isShared, storageOf, type Plug, type Storage, driverNeed } from "../spec/storage.ts";
import type { PluggedDisk } from "./events.ts";
import { pluggedDrive } from "./machine-record.ts";
import type { DiskReport } from "./report.ts";
import type { PlacementRow } from "./state.ts";
import { isMirrored } from "../spec/drivers.ts";

export function withDisks(world: World, template: Template, disks: readonly PluggedDisk[] = []): Template {
  const entries = disks.flatMap(({ volume, slot, generation, index }) => {
    const row = world.get(volumes, volume)?.row;
    const plug = { slot, generation, index } satisfies Plug;
    // No entry of a spec can have such a name.
    return row === undefined ? [] : { name: `+${volume}`, path: "", sizeBytes: row.sizeBytes, ...storageOf(row), volume, plug };
  });
  return entries.length === 0 ? template : { ...template, volumes: [...template.volumes, ...entries] };
}

/** What a new placement of the instance gets. Its own epoch counts for them. */
export const attachedDisks = (world: World, instance: string): readonly PluggedDisk[] =>
  world
    .by(volumes, "attached", instance)
    .map(({ id }) => id)
    .toSorted()
    .map((volume, at) => ({ volume, slot: at + 1, generation: 0, index: 0 }));

/** The spec as it holds for a new placement of the instance. */
export function specWithDisks(world: World, instance: string, spec: WorkloadSpec): WorkloadSpec {
  const disks = attachedDisks(world, instance);
  return disks.length === 0 ? spec : { ...spec, template: withDisks(world, spec.template, disks) };
}

/** Why a workload's instances can take no volume of this driver, as a clause about the workload, or null. */
export function whyNoDisks({ type, template }: Pick<WorkloadSpec, "type" | "template">, driver: string): string | null {
  if (template.vm?.engine !== "qemu") return "is no virtual machine under QEMU";
  if (template.vm.machine !== "q35") return "is a microvm, which takes no volume while it runs";
  if (type !== "service") return `is a ${type}, and only services take volumes while they run`;
  if (!isShared(driver) && template.volumes.some((entry) => isMirrored(entry.driver)))
    return "has a DRBD volume, and could not go on at another copy with a local disk";
  // Any other placement is given up without a proof when its node is gone, and may go on writing.
  return isShared(driver) && !template.singleton ? "is no singleton, as the writer of shared storage must be" : null;
}

/** What a node must provide, besides the data of a volume that has been used. */
export const attachmentNeeds = (storage: Storage): readonly string[] => [driverNeed(storage)];

/** The node's answer to the newest order for the disk. */
export const answerTo = ({ report }: Pick<PlacementRow, "report">, { volume, index }: PluggedDisk): DiskReport | undefined =>
  report?.state.disks?.find((each) => each.volume === volume && each.index === index);

/** A volume that is on its way in or out. A migration must wait for it, since both machines need the same devices. */
export function findUnsettledDisk(row: PlacementRow): string | undefined {
  const disks = row.disks ?? [];
  const drives = row.report?.state.machine?.disks ?? [];
  const isSettled = (disk: PluggedDisk): boolean =>
    answerTo(row, disk)?.state === "plugged" && drives.some(({ id }) => id === pluggedDrive(disk.slot));
  return (disks.find((disk) => !isSettled(disk)) ?? row.report?.state.disks?.find(({ state }) => state === "waiting"))?.volume;
}
