/** What nodes say of a volume's data. No row has it: only a node knows that its disk is empty, as after it has got a new machine. */
import type { World } from "../../kernel/world.ts";
import type { Reason } from "../../workloads/auction/reasons.ts";
import { missingDataLack } from "../../workloads/bid/protocol.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { replaceIds } from "../../workloads/names/words.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import type { PlacementRow } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { volumesOfWorkload } from "../../workloads/placement/volume-users.ts";
import { volumeIdOf } from "../../workloads/spec/storage.ts";

/** The id of the volume for whose missing data the workload waits. */
export const findMissingVolume = (world: World, workload: Workload, reasons: readonly Reason[]): string | undefined =>
  listUsedVolumes(world, workload).find((id) => reasons.some(({ detail }) => detail?.includes(missingDataLack(id))));

/** For a text that quotes a node. Drivers know only ids, and so do agents below level 9, whose reports stay in the log. */
export const nameVolumesIn = (world: World, text: string, ids: readonly string[]): string =>
  replaceIds(text, (word) => (ids.includes(word) ? nameOfVolume(world, word) : undefined));

/** What a node says of a placement, by default in its last report. */
export function quoteNode(world: World, { workload, slot, report }: PlacementRow, message = report?.state.message ?? ""): string {
  if (message === "") return "";
  const entries = world.get(workloads, workload)?.row.spec.template.volumes ?? [];
  const volumeIds = entries.map((entry) => volumeIdOf(workload, slot, entry));
  return nameVolumesIn(world, message, volumeIds);
}

/** An auction's event for readers. It quotes the nodes which have not bid. */
export function nameVolumesInAuction<Event extends { readonly id: string; readonly others?: unknown }>(
  world: World,
  event: Event,
): Event {
  const workload = world.get(workloads, event.id);
  if (workload === undefined || event.others === undefined) return event;
  const ids = listUsedVolumes(world, workload);
  const others = (event.others as readonly Reason[]).map((tally) =>
    tally.detail === undefined ? tally : { ...tally, detail: nameVolumesIn(world, tally.detail, ids) },
  );
  return { ...event, others };
}

/** The ids of its own volumes, and of those that it reads. */
export const listUsedVolumes = (world: World, { id, row }: Workload): readonly string[] => [
  ...volumesOfWorkload(world, id).map((volume) => volume.id),
  ...row.spec.template.volumes.map((entry) => volumeIdOf(id, "0", entry)),
];
