/**
 * Decides what has grown in the second half of a soak. The first half fills caches and histories. Work in progress only ever adds to a
 * reading, so the lowest reading just before the middle is compared with the lowest just before the end.
 */
import { lowest } from "../statistics.ts";

/** One daemon at one moment: `heap` and each `data/NAME` in KiB, and the counts `open files` and `child processes`. */
export type Sample = Readonly<Record<string, number>>;

export interface Growth {
  readonly measure: string;
  readonly atHalf: number;
  readonly atEnd: number;
  readonly limit: number;
}

const mib = 1_024;

/** These folders keep days of the past, so two hours do not fill them. Each has a ceiling, which for a log is its default retention. */
const ceilings: Sample = {
  "data/log": 512 * mib,
  "data/logs": 256 * mib,
  "data/backup.git": 32 * mib,
  "data/telemetry": 32 * mib,
  // LevelDB keeps overwritten rows until it compacts.
  "data/state": 64 * mib,
};

/** Instances and connections move between the nodes. A leak of one for each round would add over a hundred in an hour. */
const allowances: Sample = { heap: 2 * mib, "open files": 8, "child processes": 3 };
const folderAllowance = mib / 2;

export function compareHalves(samples: readonly Sample[]): readonly Growth[] {
  if (samples.length < 2) throw new Error("a verdict needs two rounds; give the soak more --minutes");
  const windowSize = Math.ceil(samples.length / 10);
  const firstHalf = samples.slice(0, Math.ceil(samples.length / 2));
  return [...new Set(samples.flatMap((sample) => Object.keys(sample)))].map((measure) => {
    const lowestAtEndOf = (part: readonly Sample[]) => lowest(part.slice(-windowSize).map((sample) => sample[measure] ?? 0));
    const atHalf = lowestAtEndOf(firstHalf);
    const limit = ceilings[measure] ?? atHalf + (allowances[measure] ?? folderAllowance);
    return { measure, atHalf, atEnd: lowestAtEndOf(samples), limit };
  });
}

export const isExcessive = ({ atEnd, limit }: Growth): boolean => atEnd > limit;
