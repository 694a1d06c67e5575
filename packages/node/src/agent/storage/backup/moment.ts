/**
 * Brings about the moment that a snapshot or a backup holds, in this order: the first pass's changes, the `before` hook, the pause.
 *
 * The jobs of a set take each step together, on whatever nodes they are. The writers stay paused until the leader has heard that all volumes
 * are captured, so no volume has a write that follows from one which another volume lacks.
 * A database is not paused. Its backup ends before the others pause, so that no other volume is older (base-backup.ts).
 */
import { setTimeout as sleep } from "node:timers/promises";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { Consistency } from "@aether/core/internal/storage/job/shapes";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { hasNewWriter, whilePaused, type Writer } from "../replication/pause.ts";
import { betweenHooks } from "./hooks.ts";
import type { Job } from "./job.ts";

/** `pauseEnded` aborts when a writer runs again. */
type Work = (pauseEnded: AbortSignal) => Promise<void>;

export interface Capture {
  /** The last step while the writers run. */
  readonly prepare?: () => Promise<void>;
  readonly take: Work;
  /** A file system's snapshot is of one moment by itself, so only a set pauses for it. */
  readonly isAtomic?: true;
  /** `take` may be called again, and its last call counts. */
  readonly isRepeatable?: true;
}

/** A write sets a file's times before it copies its bytes, so a younger change may still be under way. */
const settledMs = 2_000;
/** A capture that cannot be repeated goes without a pause only if a change is unlikely. */
const idleMs = 60_000;

/** The pauses that jobs hold, by set and pid. Each resolves when its task is paused. */
const pauses = new Map<string, Promise<AbortSignal>>();

const isInStep = ({ order }: Job): boolean => order.set?.inStep === true;

/** Call it before the first pass. The set's other volumes may be about to run their hooks or to pause, and must not wait for that pass. */
export function refuseSecondMoment({ order: { set } }: Job): void {
  if (set?.inStep === true && (set.passed ?? set.reached) !== undefined)
    throw new Error("it was interrupted, and a second snapshot would be of another moment than the other volumes; try again");
}

export async function captureMoment(job: Job, given: Capture): Promise<Consistency> {
  const capture: Capture = {
    ...given,
    async take(pauseEnded) {
      await given.take(pauseEnded);
      if (job.order.task.kind === "backup") job.outcome.capturedAt = Date.now();
    },
  };
  const hasAllSteps = isInStep(job) && job.order.inPasses === true;
  // A hook may hold a lock or make a dump, so none runs while another volume's first pass may still take hours.
  if (hasAllSteps) await job.awaitStep("read", job.signal);
  const pausesWriters = isInStep(job) || capture.isAtomic !== true;
  let consistency: Consistency = "stopped";
  await betweenHooks(job, async () => {
    // The hook of another job may write its dump into this volume.
    if (hasAllSteps) await job.awaitStep("hooked", job.signal);
    await capture.prepare?.();
    // What a hook has just written is no reason to pause a database.
    if (await job.spared?.hasChangedSince(Date.now() - settledMs)) await sleep(settledMs, undefined, { signal: job.signal });
    if (isInStep(job)) await job.awaitStep("prepared", job.signal);
    job.reportProgress({ step: "taking a snapshot" });
    const hasWriter = job.writer() !== undefined;
    const wasPaused = pausesWriters && (await whileStill(job, capture));
    if (!pausesWriters) await capture.take(job.signal);
    if (hasWriter) consistency = wasPaused ? "frozen" : "snapshot";
  });
  return consistency;
}

/** It resolves with false if it has spared all writers. */
async function whileStill(job: Job, capture: Capture): Promise<boolean> {
  const isSpared = ({ id }: Task): boolean => job.spared?.tasks.has(id) === true;
  const ordinary = locateWriters(job, (task) => !isSpared(task));
  const databases = locateWriters(job, isSpared);
  const writers = [...ordinary, ...databases];
  if (writers.some(({ pid }) => pid === undefined))
    throw new Error("the instance is starting or restarting, so it cannot be frozen; try again");
  const stopWatching = job.writer() === undefined ? job.restartOnWriter() : undefined;
  let isSparing = false;
  await whileSharingPauses(job, ordinary, async (othersEnded) => {
    const othersPausedAt = performance.now();
    isSparing = databases.length > 0 && (await takeUnpaused(job, capture, othersEnded));
    await whileSharingPauses(job, isSparing ? [] : databases, async (ownEnded) => {
      const pauseEnded = AbortSignal.any([othersEnded, ownEnded]);
      const pausedAt = ordinary.length > 0 ? othersPausedAt : performance.now();
      try {
        if (!isSparing) await capture.take(pauseEnded);
        if (isInStep(job)) await job.awaitStep("captured", AbortSignal.any([pauseEnded, job.signal]));
        const hasPaused = (isSparing ? ordinary : writers).length > 0;
        if (hasPaused && job.order.inPasses === true) job.outcome.pausedMs = Math.ceil(performance.now() - pausedAt);
      } catch (error) {
        throw pauseEnded.aborted ? pauseEnded.reason : error;
      }
    });
  }).finally(stopWatching);
  if (hasNewWriter(writers, locateWriters(job)))
    throw new Error("an instance has started while the files were copied; try again");
  await job.refuseIfMoved();
  return !isSparing || ordinary.length > 0;
}

/** A folder that nothing changes during its capture is of one moment without a pause. False: the databases must be paused after all. */
async function takeUnpaused(
  { spared }: Job,
  { take, isAtomic, isRepeatable }: Capture,
  pauseEnded: AbortSignal,
): Promise<boolean> {
  if (isAtomic) return take(pauseEnded).then(() => true);
  const since = Date.now() - (isRepeatable ? settledMs : idleMs);
  if (await spared?.hasChangedSince(since)) return false;
  if (isRepeatable) return (await succeeds(take(pauseEnded))) && !(await spared?.hasChangedSince(since));
  await take(pauseEnded);
  if (await spared?.hasChangedSince(since)) throw new Error("a file has changed while the files were copied; try again");
  return true;
}

/** In the order of their pids. A user that only reads an application's volume need not be paused. */
function locateWriters({ writers, launcher, order }: Job, counts: (task: Task) => boolean = () => true): readonly Writer[] {
  const onlyReads = ({ template }: Task): boolean =>
    template.volumes.some(({ ofApplication, readOnly }) => ofApplication?.id === order.volume && readOnly === true);
  const located = writers().flatMap((task) => (onlyReads(task) || !counts(task) ? [] : launcher.locate(task)));
  return located.toSorted((a, b) => (a.pid ?? 0) - (b.pid ?? 0));
}

function whileSharingPauses(job: Job, [first, ...others]: readonly Writer[], work: Work): Promise<void> {
  if (first === undefined) return work(new AbortController().signal);
  return whileSharingPause(job, first, (firstEnded) =>
    whileSharingPauses(job, others, (ended) => work(AbortSignal.any([firstEnded, ended]))),
  );
}

/** Pauses of a task take turns, so the jobs of a set would wait for each other. The first job pauses the task, and the others use that pause. */
async function whileSharingPause(job: Job, writer: Writer, work: Work): Promise<void> {
  const key = `${isInStep(job) ? job.order.set?.id : job.id}/${writer.pid}`;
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
