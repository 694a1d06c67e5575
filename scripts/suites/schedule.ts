/** When jobs start: in their order, as many at a time as their costs allow, and only those suites that are expected to end in time. */
import type { Job } from "./jobs.ts";

export interface Schedule {
  /** Each group is run or left as a whole. */
  readonly groups: readonly { readonly jobs: readonly Job[]; readonly isRequired: boolean }[];
  readonly workers: number;
  /** Infinity where there is no limit. */
  readonly secondsLeft: () => number;
  /** Measured over recorded times so far. */
  readonly ratios: () => readonly number[];
  /** Has to end by itself when no time is left. */
  readonly run: (job: Job) => Promise<void>;
}

/** Resolves when all that was started has ended. */
export async function runSchedule({ groups, workers, secondsLeft, ratios, run }: Schedule): Promise<void> {
  const running = new Map<Job, { readonly leftAtStart: number; readonly ended: Promise<unknown> }>();
  const waiting: Job[] = [];
  const rest = [...groups];

  const fits = (jobs: readonly Job[]): boolean => {
    if (secondsLeft() === Infinity) return true;
    const slowness = median(ratios());
    const begun = [...running].map(([job, { leftAtStart }]) => ({
      ...job,
      seconds: Math.max(0, job.seconds - (leftAtStart - secondsLeft()) / slowness),
    }));
    return estimateSeconds([...begun, ...waiting, ...jobs], workers) * slowness <= secondsLeft();
  };

  while (secondsLeft() > 0) {
    const ready = findNext(waiting, [...running.keys()]);
    // A group is judged as late as possible, when most is known about this computer's speed.
    const group = ready === undefined && hasRoom([...running.keys()], 0.5, workers) ? rest.shift() : undefined;
    if (group !== undefined) {
      if (group.isRequired || fits(group.jobs)) waiting.push(...group.jobs);
    } else if (ready !== undefined && hasRoom([...running.keys()], ready.cost, workers)) {
      waiting.splice(waiting.indexOf(ready), 1);
      running.set(ready, { leftAtStart: secondsLeft(), ended: run(ready).then(() => running.delete(ready)) });
    } else if (running.size === 0) break;
    else await Promise.race([...running.values()].map(({ ended }) => ended));
  }
  await Promise.all([...running.values()].map(({ ended }) => ended));
}

/** How long the jobs take if each takes its expected time. */
export function estimateSeconds(jobs: readonly Job[], workers: number): number {
  const waiting = [...jobs];
  const ends = new Map<Job, number>();
  let now = 0;
  while (waiting.length + ends.size > 0) {
    const ready = findNext(waiting, [...ends.keys()]);
    if (ready !== undefined && hasRoom([...ends.keys()], ready.cost, workers)) {
      waiting.splice(waiting.indexOf(ready), 1);
      ends.set(ready, now + ready.seconds);
    } else {
      now = Math.min(...ends.values());
      for (const [job, end] of ends) if (end === now) ends.delete(job);
    }
  }
  return now;
}

const findNext = (waiting: readonly Job[], running: readonly Job[]): Job | undefined =>
  waiting.find(({ after }) => after === undefined || ![...waiting, ...running].some(({ name }) => name === after));

/** A job that costs more than there are workers runs alone. */
const hasRoom = (running: readonly Job[], cost: number, workers: number): boolean =>
  running.length === 0 || running.reduce((sum, job) => sum + job.cost, cost) <= workers;

const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? 1;
