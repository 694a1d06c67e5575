/** Gives volumes to tasks and deletes them, under the rules of epochs in docs/internals/volumes.md. */
import type { Assignment } from "@aether/core/placement/assignment";
import { volumeId, type VolumeOrder } from "@aether/core/volume/order";
import type { View } from "../ports.ts";
import { claimEpoch, markFolder, refuseOlder } from "../runtime/disks/epoch-mark.ts";
import { volumeFolder } from "../runtime/disks/folder.ts";
import type { Runtimes } from "../runtime/list.ts";
import { removeTree } from "../runtime/remove-tree.ts";
import type { Disk, Task } from "../runtime/runtime.ts";

export interface VolumeSources {
  readonly dataDir: string;
  readonly runtimes: Pick<Runtimes, "driver">;
  readonly view: () => View;
  /** Resolves when no copy of the volume is under way. */
  readonly copied?: (id: string) => Promise<void>;
}

export async function attachVolumes(sources: VolumeSources, assignment: Assignment): Promise<Task["volumes"]> {
  const { workload, slot, template, generation, index } = assignment;
  const volumes: Record<string, Disk> = {};
  for (const { name, driver, sizeBytes } of template.volumes) {
    const id = volumeId(workload, slot, name);
    const { disks, place } = await locate(sources, id, driver);
    const order = sources.view().things[`volume/${id}`] as VolumeOrder | undefined;
    if (order?.used === true && !(await disks.has(id))) throw new Error(`the data of volume ${id} is missing`);
    await claimEpoch(place, { generation, index });
    volumes[name] = await disks.attach(id, sizeBytes, template.kind === "vm" ? "device" : "folder");
  }
  return volumes;
}

export async function deleteVolume(sources: VolumeSources, id: string, driver: string): Promise<void> {
  const { epoch } = sources.view();
  const { disks, place } = await locate(sources, id, driver);
  // The order may be from a stored view, and another node may have made the volume anew since.
  if (driver === "shared") await refuseOlder(place, epoch);
  await sources.copied?.(id);
  await disks.delete(id);
  await removeTree(markFolder(place));
}

async function locate({ runtimes, dataDir }: VolumeSources, id: string, driver: string) {
  const disks = await runtimes.driver(driver);
  return { disks, place: (await disks.placeOf?.(id)) ?? volumeFolder(dataDir, id) };
}
