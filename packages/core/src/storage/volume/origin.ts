/**
 * A standalone volume that is made from a snapshot of another (docs/internals/storage.md). It gets its room on the node of the
 * snapshot first, and then a job of that volume copies the data.
 *
 * Invariant: nothing gets the volume before that job has ordered its swap, since a user would take it for an empty one.
 */
import { hash } from "node:crypto";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { catalogOf } from "../backup/state.ts";
import { VolumeJobRequested } from "../job/events.ts";
import { isOpen, volumeJobs } from "../job/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import type { Origin } from "./events.ts";
import type { OriginShown } from "./shapes.ts";
import { lacksOrigin, unbound, volumes, type Volume } from "./state.ts";

/** The snapshot and its volume, if this tenant has them. */
export function findSnapshot(world: World, { volume, snapshot }: Origin, tenant: string | null) {
  const source = world.get(volumes, volume)?.row;
  const { snapshots, snapshotsOn } = catalogOf(world, volume);
  if (source?.wanted !== "kept" || source.tenant !== tenant) return undefined;
  if (snapshotsOn !== null && snapshotsOn !== source.node) return undefined;
  const found = snapshots.find(({ name }) => name === snapshot);
  return found && { source, sizeBytes: found.sizeBytes ?? source.sizeBytes, isBlank: found.blank === true };
}

/** What goes into the entry that gives the volume its node, or why the copy cannot be made. */
export function planCopy(world: World, volume: Volume): readonly DomainEvent[] | string {
  const { origin, tenant, sizeBytes } = volume.row;
  if (origin === undefined || !lacksOrigin(volume.row)) return [];
  const found = findSnapshot(world, origin, tenant);
  if (found === undefined || found.sizeBytes > sizeBytes)
    return `${nameOfVolume(world, origin.volume)} no longer has the snapshot ${origin.snapshot}`;
  const task = { kind: "clone", name: origin.snapshot, into: volume.id } as const;
  return [VolumeJobRequested.of(copyJobId(volume, origin), { task, tenant, dueAt: null })];
}

export function showOrigin(world: World, volume: Volume, origin: Origin): OriginShown {
  const job = world.get(volumeJobs, copyJobId(volume, origin));
  const from = { volume: origin.volume, snapshot: origin.snapshot };
  if (job === undefined ? !lacksOrigin(volume.row) : job.row.state === "succeeded")
    return { ...from, state: "copied", why: null };
  if (job === undefined ? volume.row.node === unbound : isOpen(job.row)) return { ...from, state: "copying", why: null };
  return { ...from, state: "failed", why: job?.row.outcome.fault ?? "the copy was not finished" };
}

const copyJobId = ({ id, row }: Volume, origin: Origin): string =>
  `${origin.volume}.${hash("sha256", `${id} ${row.created}`).slice(0, 8)}`;
