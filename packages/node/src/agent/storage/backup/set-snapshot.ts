/**
 * Takes a volume's snapshot at the same moment as the other volumes of its set, on whatever nodes they are. The writers stay paused until
 * the leader has heard that all snapshots are taken, so no snapshot has a write that follows from one which another snapshot lacks.
 */
import type { Consistency } from "@aether/core/internal/storage/job/shapes";
import { FolderContent } from "../drivers/folder-content.ts";
import { hasNewWriter, whilePaused, type Writer } from "../replication/pause.ts";
import { refuseIfLow } from "./disk-space-guard.ts";
import { betweenHooks } from "./hooks.ts";
import type { Job } from "./job.ts";
import { flushVolume, sharesFileTimes } from "./mapped-files.ts";
import { locateWriters } from "./snapshots.ts";

/** `pauseEnded` aborts when a writer runs again. */
type Work = (pauseEnded: AbortSignal) => Promise<void>;

/** The pauses that jobs of sets hold, by set and pid. Each resolves when its task is paused. */
const pauses = new Map<string, Promise<AbortSignal>>();

/** This volume's part of an application's snapshot. If the set breaks, the part is deleted, because no catalog would list it. */
export async function snapshotInStep(job: Job, name: string): Promise<void> {
  const driver = await job.driver();
  try {
    await job.withRoom(() => refuseIfLow(driver, job.order));
    job.outcome.snapshot = { name, consistency: await takeSnapshotInStep(job, name) };
  } catch (error) {
    await driver.deleteSnapshot(job.order.volume, name);
    throw error;
  }
}

export async function takeSnapshotInStep(job: Job, name: string): Promise<Consistency> {
  if (job.order.set?.passed !== undefined)
    throw new Error("it was interrupted, and a second snapshot would be of another moment than the other volumes; try again");
  const driver = await job.driver();
  const { volume } = job.order;
  const isCopied = driver instanceof FolderContent;
  await driver.deleteSnapshot(volume, name);
  if (isCopied && job.writer() === undefined) return copyAtRest(job, driver, name);
  await betweenHooks(job, async () => {
    if (sharesFileTimes(job)) await flushVolume(job);
    await job.awaitStep("prepared", job.signal);
    job.reportProgress({ step: "taking a snapshot" });
    // A folder's copy is synced after the pause. Other drivers take their snapshot at once.
    if (!isCopied) return capture(job, () => driver.takeSnapshot(volume, name));
    await driver.takeSnapshot(volume, name, (copy) =>
      capture(job, (pauseEnded) => job.withRoom((signal) => copy(AbortSignal.any([pauseEnded, signal])))),
    );
  });
  return job.writer() === undefined ? "stopped" : "frozen";
}

/** The copy is made before the other volumes' writers are paused, so its size costs them nothing. It is of their moment unless a writer comes. */
async function copyAtRest(job: Job, driver: FolderContent, name: string): Promise<Consistency> {
  const stopWatching = job.restartOnWriter();
  try {
    job.reportProgress({ step: "taking a snapshot" });
    await driver.takeSnapshot(job.order.volume, name, job.withRoom);
    await job.awaitStep("prepared", job.signal);
    await job.awaitStep("captured", job.signal);
  } finally {
    stopWatching();
  }
  await job.refuseIfMoved();
  return "stopped";
}

async function capture(job: Job, take: Work): Promise<void> {
  const writers = locateWriters(job).toSorted((a, b) => (a.pid ?? 0) - (b.pid ?? 0));
  if (writers.some(({ pid }) => pid === undefined))
    throw new Error("the instance is starting or restarting, so it cannot be frozen; try again");
  const stopWatching = job.writer() === undefined ? job.restartOnWriter() : undefined;
  await whileSharingPauses(job, writers, async (pauseEnded) => {
    try {
      await take(pauseEnded);
      await job.awaitStep("captured", AbortSignal.any([pauseEnded, job.signal]));
    } catch (error) {
      throw pauseEnded.aborted ? pauseEnded.reason : error;
    }
  }).finally(stopWatching);
  if (hasNewWriter(writers, locateWriters(job)))
    throw new Error("an instance has started while the files were copied; try again");
  await job.refuseIfMoved();
}

function whileSharingPauses(job: Job, [first, ...others]: readonly Writer[], work: Work): Promise<void> {
  if (first === undefined) return work(new AbortController().signal);
  return whileSharingPause(job, first, (firstEnded) =>
    whileSharingPauses(job, others, (ended) => work(AbortSignal.any([firstEnded, ended]))),
  );
}

/** Pauses of a task take turns, so the jobs of its volumes would wait for each other. The first job pauses it, and the others use that pause. */
async function whileSharingPause(job: Job, writer: Writer, work: Work): Promise<void> {
  const key = `${job.order.set?.id}/${writer.pid}`;
  const begun = pauses.get(key);
  if (begun !== undefined) return work(await begun);
  const paused = Promise.withResolvers<AbortSignal>();
  pauses.set(key, paused.promise);
  try {
    await whilePaused(writer, job.order.policy.maxPauseMs, (pauseEnded) => {
      paused.resolve(pauseEnded);
      return work(pauseEnded);
    });
  } finally {
    paused.resolve(AbortSignal.abort(new Error("the instance could not be held in a pause")));
    pauses.delete(key);
  }
}
