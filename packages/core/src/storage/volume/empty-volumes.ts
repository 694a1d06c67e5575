/** When the empty volumes of an image's `VOLUME`s (workloads/placement/volume-watch.ts) let an instance go to another node. */
import type { World } from "../../kernel/world.ts";
import { allCopyHolders, openMoveOf } from "../../migration/volume/state.ts";
import { isKnownEmpty, volumes, type Volume } from "./state.ts";
import { needsNode } from "../../workloads/capacity/volume-growth.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { isExclusive } from "../../workloads/placement/instances.ts";
import type { PlacementRow } from "../../workloads/placement/state.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { volumeIdOf } from "../../workloads/spec/storage.ts";

/** An auction asks all nodes for the same room. So a volume with a size stays where it has its room, while that node takes work. */
export const tiesInstance = (world: World, volume: Volume): boolean =>
  !mayLeaveBehind(world, volume) || (volume.row.sizeBytes > 0 && !needsNode(world, volume.row));

/** A migration deletes its copies by the volume's id, and would take a new volume on their node for one. */
const mayLeaveBehind = (world: World, { id, row }: Volume): boolean =>
  isKnownEmpty(world, row) && openMoveOf(world, id) === undefined && allCopyHolders(world, id).length === 0;

/** Whether a placement on a silent node holds its instance back until a fence has proven its end. `spec` is the workload's present one. */
export function waitsForProof(world: World, spec: WorkloadSpec, row: PlacementRow): boolean {
  // The placement may still run, but not on the instance's volumes. So only the spec's other reasons to be exclusive count.
  if (row.hasLeftVolumes === true) return isExclusiveWithoutVolumes(spec);
  // The placement was not made exclusive, but the spec may have changed since, and then the next one must run alone.
  if (row.exclusive !== true) return isExclusive(spec);
  // A silent node may still write. The instance goes on without a fence only if it leaves nothing but empty volumes there.
  return !hasOnlyEmptyVolumes(world, spec, row);
}

/** Whether the placement is exclusive only for volumes that it may leave behind. If its node is lost, it is replaced without a fence. */
export function hasOnlyEmptyVolumes(world: World, spec: WorkloadSpec, row: PlacementRow): boolean {
  const template = templateOf(world, row);
  if (template === undefined || template.volumes.length === 0 || row.workloadType !== "service") return false;
  if (row.singleton === true || isExclusiveWithoutVolumes(spec) || isExclusiveWithoutVolumes({ ...spec, template })) return false;
  // Only the renewal of a volume makes the placement give it up, so the next placement must have them all.
  const idsOf = (entries: typeof template.volumes) => entries.map((entry) => volumeIdOf(row.workload, row.slot, entry));
  const ids = idsOf(template.volumes);
  const nextIds = idsOf(spec.template.volumes);
  if (!ids.every((id) => nextIds.includes(id))) return false;
  return ids.every((id) => {
    const volume = world.get(volumes, id);
    return volume !== undefined && mayLeaveBehind(world, volume);
  });
}

export const isExclusiveWithoutVolumes = (spec: WorkloadSpec): boolean =>
  isExclusive({ ...spec, template: { ...spec.template, volumes: [] } });
