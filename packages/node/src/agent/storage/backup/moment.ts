/**
 * Brings about the moment that a snapshot or a backup holds, in this order: the first pass's changes, the `before` hook, the pause.
 *
 * The jobs of a set take each step together, on whatever nodes they are. The writers stay paused until the leader has heard that all volumes
 * are captured, so no volume has a write that follows from one which another volume lacks.
 */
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
}

/** The pauses that jobs hold, by set and pid. Each resolves when its task is paused. */
const pauses = new Map<string, Promise<AbortSignal>>();

const isInStep = ({ order }: Job): boolean => order.set?.inStep === true;

/** Call it before the first pass. The set's other volumes may be about to run their hooks or to pause, and must not wait for that pass. */
export function refuseSecondMoment({ order: { set } }: Job): void {
  if (set?.inStep === true && (set.passed ?? set.reached) !== undefined)
    throw new Error("it was interrupted, and a second snapshot would be of another moment than the other volumes; try again");
}

export async function captureMoment(job: Job, { prepare, take, isAtomic }: Capture): Promise<Consistency> {
  const hasAllSteps = isInStep(job) && job.order.inPasses === true;
  // A hook may hold a lock or make a dump, so none runs while another volume's first pass may still take hours.
  if (hasAllSteps) await job.awaitStep("read", job.signal);
  const pausesWriters = isInStep(job) || isAtomic !== true;
  let consistency: Consistency = "stopped";
  await betweenHooks(job, async () => {
    // The hook of another job may write its dump into this volume.
    if (hasAllSteps) await job.awaitStep("hooked", job.signal);
    await prepare?.();
    if (isInStep(job)) await job.awaitStep("prepared", job.signal);
    job.reportProgress({ step: "taking a snapshot" });
    if (job.writer() !== undefined) consistency = pausesWriters ? "frozen" : "snapshot";
    await (pausesWriters ? whileStill(job, take) : take(job.signal));
  });
  return consistency;
}

async function whileStill(job: Job, take: Work): Promise<void> {
  const writers = locateWriters(job).toSorted((a, b) => (a.pid ?? 0) - (b.pid ?? 0));
  if (writers.some(({ pid }) => pid === undefined))
    throw new Error("the instance is starting or restarting, so it cannot be frozen; try again");
  const stopWatching = job.writer() === undefined ? job.restartOnWriter() : undefined;
  await whileSharingPauses(job, writers, async (pauseEnded) => {
    const pausedAt = performance.now();
    try {
      await take(pauseEnded);
      if (isInStep(job)) await job.awaitStep("captured", AbortSignal.any([pauseEnded, job.signal]));
      if (writers.length > 0 && job.order.inPasses === true) job.outcome.pausedMs = Math.ceil(performance.now() - pausedAt);
    } catch (error) {
      throw pauseEnded.aborted ? pauseEnded.reason : error;
    }
  }).finally(stopWatching);
  if (hasNewWriter(writers, locateWriters(job)))
    throw new Error("an instance has started while the files were copied; try again");
  await job.refuseIfMoved();
}

/** A user that only reads an application's volume need not be paused. */
function locateWriters({ writers, launcher, order }: Job): readonly Writer[] {
  const onlyReads = ({ template }: Task): boolean =>
    template.volumes.some(({ ofApplication, readOnly }) => ofApplication?.id === order.volume && readOnly === true);
  return writers().flatMap((task) => (onlyReads(task) ? [] : launcher.locate(task)));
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
