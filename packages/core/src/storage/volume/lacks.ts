/** What nodes say of a volume's data. No row has it: only a node knows that its disk is empty, as after it has got a new machine. */
import type { World } from "../../kernel/world.ts";
import type { Reason } from "../../workloads/auction/reasons.ts";
import { missingDataLack, otherDataLack } from "../../workloads/bid/protocol.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { volumesOfWorkload } from "../../workloads/placement/volume-users.ts";
import { volumeIdOf } from "../../workloads/spec/storage.ts";

/** The id of the volume for whose missing data the workload waits. */
export const findMissingVolume = (world: World, workload: Workload, reasons: readonly Reason[]): string | undefined =>
  listUsedVolumes(world, workload).find((id) => reasons.some(({ detail }) => detail?.includes(missingDataLack(id))));

/** A text that quotes a node, with the name of each of these volumes in place of its id. */
export function nameVolumesIn(world: World, text: string, ids: readonly string[]): string {
  let named = text;
  for (const id of ids)
    for (const lack of [missingDataLack, otherDataLack]) named = named.replace(lack(id), () => lack(nameOfVolume(world, id)));
  return named;
}

/** The ids of its own volumes, and of those that it reads. */
export const listUsedVolumes = (world: World, { id, row }: Workload): readonly string[] => [
  ...volumesOfWorkload(world, id).map((volume) => volume.id),
  ...row.spec.template.volumes.map((entry) => volumeIdOf(id, "0", entry)),
];
