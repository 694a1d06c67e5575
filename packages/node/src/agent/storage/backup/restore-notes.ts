/**
 * A restore that leaves backups behind notes that in the repository, because a cluster that is rebuilt before the next backup knows nothing
 * else of it (docs/internals/storage.md). A note is a tiny snapshot of restic. For each volume it names the
 * last backup and the one that is the newest in its place, so it stops counting as soon as another backup is the last.
 */
import { isAllDisks } from "@aether/core/internal/storage/job/limits";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { hostOf, type Job } from "./job.ts";
import { disksOf, volumesOf } from "./machine-tags.ts";
import type { Claimed } from "./ownership.ts";
import type { Stored } from "./restic-output.ts";
import { timeText } from "./restic.ts";

/** The instance waits for the note, so a dead host's lock must not hold it up for long. */
const patienceMs = 20_000;

/** It is no volume's and no machine's, so nothing lists or restores the notes. */
const noteHostOf = (tenant: string | null): string => hostOf("restore:", tenant);
const tagOf = (volume: string): string => `restored-${volume}`;

/** Call it after the swap. */
export async function noteRestore(job: Job): Promise<void> {
  const { timeline, cluster, tenant, at, storage } = job.order;
  if (timeline === undefined) return;
  const steps = timeline.map(({ volume, last, newest }) => `${tagOf(volume)}=${last}:${newest ?? ""}`);
  const tags = [`cluster=${cluster}`, ...steps].flatMap((tag) => ["--tag", tag]);
  const restic = await job.repositories.open(AbortSignal.any([job.signal, AbortSignal.timeout(patienceMs)]), storage?.notesIn);
  await restic.run(["backup", "--host", noteHostOf(tenant), "--time", timeText(at), ...tags, "--stdin"], {
    through: ['exec "$@" <"$0"', "/proc/version"],
  });
}

/** `own`: the backups of `from` among `all`, oldest first. */
export function markLeftBehind(
  order: JobOrder,
  all: readonly Stored[],
  own: readonly Claimed[],
  from: string,
): readonly Claimed[] {
  const last = own.at(-1);
  if (last === undefined) return own;
  // Another cluster may have tried these backups, and its restores say nothing about them.
  const clusters = [order.cluster, last.tags.get("cluster")];
  const notes = all.filter(({ host, tags }) => host === noteHostOf(order.tenant) && clusters.includes(tags.get("cluster")));
  const findNewestIndex = (volume: string): number => {
    const step = notes.map(({ tags }) => tags.get(tagOf(volume))).findLast((each) => each?.startsWith(last.id.slice(0, 8)));
    return step === undefined ? own.length - 1 : own.findIndex(({ id }) => step.endsWith(`:${id.slice(0, 8)}`));
  };
  const indexes = listNotedIds(order, last, from).map(findNewestIndex);
  // A machine has no newest backup if its disks have different ones.
  const newestIndex = isAllDisks(from) && new Set(indexes).size > 1 ? -1 : Math.min(...indexes);
  return own.map((backup, index) => (index > newestIndex ? { ...backup, isLeftBehind: true } : backup));
}

/** A volume may have had another id in the cluster that made its last backup. */
function listNotedIds({ tenant }: JobOrder, last: Stored, from: string): readonly string[] {
  if (isAllDisks(from)) return disksOf(last);
  return disksOf(last).length > 0 ? [from] : [from, ...volumesOf(last, tenant)];
}

/** The notes that are only about the job's volumes, and older than its last backup. */
export function listSpentNotes(
  { volume, vm, tenant }: JobOrder,
  all: readonly Stored[],
  last: Stored | undefined,
): readonly Stored[] {
  const ownTags = new Set(["cluster", ...(vm?.disks ?? [volume]).map(tagOf)]);
  const notes = all.filter(({ host, at }) => host === noteHostOf(tenant) && at < (last?.at ?? 0));
  return notes.filter(({ tags }) => [...tags.keys()].every((key) => ownTags.has(key)));
}
