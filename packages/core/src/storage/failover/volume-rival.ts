/**
 * After a recovery the row of a volume may name a node from before a promotion or a restore (docs/internals/storage.md).
 *
 * Invariant: while two nodes may have the newest data, no instance starts on the volume and nothing is copied over either.
 */
import { agents } from "../../cluster/agent/state.ts";
import { isInherited } from "../../cluster/cluster/state.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import { compareEpochs, type Epoch } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { volumesOf, writerOf, type Volume } from "../volume/state.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { findCandidate, mismatch } from "../../workloads/placement/eligibility.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { leadOf } from "../../workloads/placement/volume-users.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

export interface Rival {
  readonly node: string;
  readonly epoch: Epoch;
}

/**
 * Another node that says it got the volume later than the row knows, before this generation. A person decides, because the note may be of an
 * earlier volume of this id. A node that could not run the workload is not heard: it could otherwise stop any instance.
 */
export function findRival(world: World, volume: Volume): Rival | undefined {
  const { id, row } = volume;
  const claimants = world.by(agents, "promoted", id);
  if (claimants.length === 0 || row.wanted !== "kept" || isShared(row.driver)) return undefined;
  const generation = currentGeneration(world)?.generation ?? 1;
  const spec = (volume.row.shortName === undefined ? world.get(workloads, writerOf(volume)) : leadOf(world, id))?.row.spec;
  const couldRun = (node: string): boolean => {
    const candidate = findCandidate(world, node);
    return candidate !== undefined && (spec === undefined || mismatch(candidate, spec.constraints) === null);
  };
  const [latest] = claimants
    .flatMap(({ id: node, row: { report } }): Rival[] => {
      const note = report?.state.promotions?.find((each) => each.volume === id);
      const counts = note !== undefined && (node === row.node || (note.generation < generation && couldRun(node)));
      return counts ? [{ node, epoch: { generation: note.generation, index: note.index } }] : [];
    })
    .toSorted((a, b) => compareEpochs(b.epoch, a.epoch) || Number(b.node === row.node) - Number(a.node === row.node));
  const isNewer = latest !== undefined && (row.promoted === null || compareEpochs(latest.epoch, row.promoted.epoch) > 0);
  return generation > 1 && isNewer && latest.node !== row.node ? latest : undefined;
}

export const rivalText = (world: World, { id, row }: Volume, { node }: Rival): string =>
  `the recovered records have ${nameOfVolume(world, id)} on ${row.node}, but ${node} says that it took the volume over later`;

export const choiceCommand = (world: World, id: string, { node }: Rival): string =>
  `aether volume choose ${nameOfVolume(world, id)} ${node}`;

/** A recovery can bring back a placement from before its volume went elsewhere. The rival is the node that says it took the volume over. */
export function mayHaveStaleData(world: World, workload: Workload, { row }: Placement): boolean {
  if (workload.row.spec.template.volumes.length === 0) return false;
  const predatesRecovery = isInherited(world, row.placed.index);
  if (!predatesRecovery) return false;
  const ownVolumes = volumesOf(world, workload.id, row.slot, workload.row.spec.template.volumes);
  return ownVolumes.some((volume) => findRival(world, volume) !== undefined);
}
