/**
 * A set is whole without a node's volume for which it had no job. The labels of other parts name the volumes that had one, but those parts
 * go with their nodes. So the volume also remembers by itself which sets it has missed: by its job, and after that in its catalog.
 */
import type { DomainEvent } from "../../../kernel/event.ts";
import type { World } from "../../../kernel/world.ts";
import { volumeJobs, type VolumeJob } from "../../job/state.ts";
import { specOfVolume } from "../../volume/replicas.ts";
import { VolumeSetsMissed } from "../events.ts";
import { catalogOf, isOfWorkload } from "../state.ts";

export const remembersJobOfSet = (world: World, volume: string, set: string): boolean =>
  world.get(volumeJobs, `${volume}.${set}`) !== undefined || catalogOf(world, volume).missedSets?.includes(set) === true;

/** For the entry that forgets these jobs of the volume. */
export function recordFailedParts(world: World, volume: string, jobs: readonly VolumeJob[]): readonly DomainEvent[] {
  const own = jobs.filter(({ row }) => isOfWorkload(world, volume, row.requested.index));
  const failed = own.filter(({ row }) => row.task.kind === "backup" && row.outcome.backup === undefined);
  return recordMissedSets(
    world,
    volume,
    failed.flatMap(({ row }) => row.set?.id ?? []),
  );
}

export function recordMissedSets(world: World, volume: string, missed: readonly string[]): readonly DomainEvent[] {
  const sets = missed.filter((id) => catalogOf(world, volume).missedSets?.includes(id) !== true);
  if (sets.length === 0 || specOfVolume(world, volume)?.type !== "daemon") return [];
  return [VolumeSetsMissed.of(volume, { sets })];
}
