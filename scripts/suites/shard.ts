/** `--shard K/N`: splits the jobs into N shares that take about equally long, by their recorded times. */
import { costs, type Job } from "./jobs.ts";

export interface Shard {
  /** From 1 to `count`. */
  readonly number: number;
  readonly count: number;
}

/** The split must be the same on every computer, so it assumes two cores and not the cores of this one. */
const workers = 2 * costs.core;

/** Null unless the text is K/N with K from 1 to N. */
export function parseShard(text: string): Shard | null {
  const match = /^([1-9]\d{0,2})\/([1-9]\d{0,2})$/.exec(text);
  if (match === null) return null;
  const number = Number(match[1]);
  const count = Number(match[2]);
  return number <= count ? { number, count } : null;
}

/** The test files and checks of the shard. The heaviest job goes first, and each job to the share that has least so far. */
export function listPartsOfShard(jobs: readonly Job[], shard: Shard): ReadonlySet<string> {
  const shares = Array.from({ length: shard.count }, () => ({ workerSeconds: 0, parts: new Set<string>() }));
  // Each shard builds the images that its own tests need.
  const tests = jobs.filter(({ kind }) => kind !== "image");
  for (const job of tests.toSorted((a, b) => workerSecondsOf(b) - workerSecondsOf(a))) {
    const lightest = shares.reduce((least, share) => (share.workerSeconds < least.workerSeconds ? share : least));
    lightest.workerSeconds += workerSecondsOf(job);
    for (const part of job.parts) lightest.parts.add(part);
  }
  return shares[shard.number - 1]!.parts;
}

const workerSecondsOf = ({ cost, seconds }: Job): number => Math.min(cost, workers) * seconds;
