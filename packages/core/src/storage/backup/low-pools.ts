/**
 * Storage pools that snapshots are filling (docs/internals/storage.md). A full pool fails the writes of all its volumes, so
 * scheduled snapshots give way first. Those that a person has taken are never removed.
 */
import { agents } from "../../cluster/agent/state.ts";
import { whyDiskIsFull } from "../../cluster/agent/full-disk.ts";
import { poolFaultsOf } from "../../cluster/agent/pool-faults.ts";
import type { World } from "../../kernel/world.ts";
import { isOnNodeDisk, snapshotPoolOf, storagePoolOf } from "../../workloads/spec/storage.ts";
import { isOpen, type VolumeJob } from "../job/state.ts";
import { volumes } from "../volume/state.ts";
import { listSnapshots } from "./target.ts";

/** Between two removals of one volume, so that the node can measure what the first has freed. */
export const dropEveryMs = 10_000;

export const lowPoolsOf = (world: World, node: string): readonly string[] =>
  poolFaultsOf(world.get(agents, node)?.row).flatMap(({ key, isLow }) => (isLow ? key : []));

export function hasFullDisk(world: World, node: string): boolean {
  const row = world.get(agents, node)?.row;
  return row !== undefined && whyDiskIsFull(row) !== undefined;
}

/**
 * While the volume's pool is low: the oldest scheduled snapshot, and then the oldest data that a restore has kept. That also gives way on a
 * node whose own disk is full. One whose removal has failed must not shield the others.
 */
export function snapshotToDrop(world: World, volume: string, jobs: readonly VolumeJob[], now: number): string | undefined {
  const row = world.get(volumes, volume)?.row;
  if (row === undefined) return undefined;
  const isPoolLow = lowPoolsOf(world, row.node).includes(snapshotPoolOf(row) ?? "");
  if (!isPoolLow && !(isOnNodeDisk(row) && storagePoolOf(row) === undefined && hasFullDisk(world, row.node))) return undefined;
  const removals = jobs.flatMap(({ row: job }) => (job.task.kind === "remove-snapshot" ? { job, name: job.task.name } : []));
  if (removals.some(({ job }) => isOpen(job) || now < (job.endedAt ?? 0) + dropEveryMs)) return undefined;
  const untried = listSnapshots(world, volume).filter(({ name }) => removals.every((each) => each.name !== name));
  const scheduled = isPoolLow ? untried.find((each) => each.scheduled) : undefined;
  return (scheduled ?? untried.find(({ keptUntil }) => keptUntil !== undefined))?.name;
}
