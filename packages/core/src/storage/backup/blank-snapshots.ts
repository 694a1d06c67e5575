/** A standalone volume that nothing has used yet has no data on any node. Its snapshots are blank, and only lines of its catalog. */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { userOfVolume } from "../failover/volume-failover.ts";
import { isStandalone } from "../../workloads/spec/storage.ts";
import { VolumeJobEnded } from "../job/events.ts";
import type { JobTask, Snapshot } from "../job/shapes.ts";
import { restoreOf } from "../job/state.ts";
import { lacksOrigin, volumes } from "../volume/state.ts";
import { VolumeSnapshotsListed } from "./events.ts";
import { catalogOf } from "./state.ts";
import { listSnapshots } from "./target.ts";

export function isBlankVolume(world: World, id: string): boolean {
  const row = world.get(volumes, id)?.row;
  if (row === undefined || !isStandalone(id) || row.used || lacksOrigin(row)) return false;
  return (row.attachedTo ?? userOfVolume(world, id) ?? restoreOf(world, id)) === undefined;
}

/** A list of blank snapshots stays valid when its volume moves. */
export const listSnapshotsOn = (volume: string, node: string | null, snapshots: readonly Snapshot[]): DomainEvent =>
  VolumeSnapshotsListed.of(volume, {
    node: snapshots.length > 0 && snapshots.every(({ blank }) => blank) ? null : node,
    snapshots,
  });

/** Ends a job that takes or removes a blank snapshot, in the entry that requests it. Nothing for any other job. */
export function endBlankJob(world: World, volume: string, job: string, task: JobTask, at: number): readonly DomainEvent[] {
  const known = listSnapshots(world, volume);
  const sizeBytes = world.get(volumes, volume)?.row.sizeBytes ?? 0;
  if (task.kind === "snapshot" && isBlankVolume(world, volume)) {
    const snapshot = { name: task.name ?? `blank-${job.slice(-8)}`, consistency: "stopped" } as const;
    return [
      VolumeJobEnded.of(job, { state: "succeeded", outcome: { snapshot } }),
      listSnapshotsOn(volume, null, [...known, { ...snapshot, at, scheduled: false, sizeBytes, blank: true }]),
    ];
  }
  const others = known.filter(({ name, blank }) => !(blank && task.kind === "remove-snapshot" && name === task.name));
  return others.length === known.length
    ? []
    : [
        VolumeJobEnded.of(job, { state: "succeeded", outcome: {} }),
        listSnapshotsOn(volume, catalogOf(world, volume).snapshotsOn, others),
      ];
}
