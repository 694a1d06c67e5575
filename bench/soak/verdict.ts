/**
 * Decides what has grown in the second half of a soak. The first half fills caches and histories. Work in progress only ever adds to a
 * reading, so the lowest reading just before the middle is compared with the lowest just before the end.
 */
import { lowest } from "../statistics.ts";

/** One daemon at one moment: `heap` and each `data/NAME` in KiB, and counts, such as `open files`. */
export type Sample = Readonly<Record<string, number>>;

export interface Growth {
  readonly measure: string;
  readonly atHalf: number;
  readonly atEnd: number;
  readonly limit: number;
}

const mib = 1_024;

const logMinutes = 10;
const backupsKept = 3;

/** The defaults keep days of the past. With these, the first hour fills each history, so a retention that fails shows as growth. */
export const shortRetention = `
[history]
max_size = "1MiB"
[logs]
age = "${logMinutes}m"
[backup]
keep = ${backupsKept}
`;

/** LevelDB frees space only when it compacts, after each 8 MiB of writes. The log's retention shows in `log entries`, and rows count in the heap. */
const levelDbCeiling = 24 * mib;

/** These do not depend on the first half. An hour's logs and backups are so small that no folder's size would show a failed retention. */
const ceilings: Sample = {
  "data/log": levelDbCeiling,
  "data/state": levelDbCeiling,
  // The leader cuts its history after a backup, and the other members learn of that cut with the next one.
  backups: backupsKept + 2,
  // An agent applies the retention every 30 s, and less often on a busy machine.
  "minutes of the oldest removed log": logMinutes + 5,
};

/** Instances and connections move between the nodes. A leak of one for each round would add 80 in an hour. */
const allowances: Sample = {
  heap: 2 * mib,
  "open files": 8,
  "child processes": 3,
  "log entries": 500,
  // A port is held for ten minutes, and an election begins that time again.
  "held ports": 25,
};
const folderAllowance = mib / 2;

export function compareHalves(samples: readonly Sample[]): readonly Growth[] {
  if (samples.length < 2) throw new Error("a verdict needs two samples; give the soak more --minutes");
  const windowSize = Math.ceil(samples.length / 10);
  const firstHalf = samples.slice(0, Math.ceil(samples.length / 2));
  return [...new Set(samples.flatMap((sample) => Object.keys(sample)))].map((measure) => {
    const lowestAtEndOf = (part: readonly Sample[]) => lowest(part.slice(-windowSize).map((sample) => sample[measure] ?? 0));
    const atHalf = lowestAtEndOf(firstHalf);
    return { measure, atHalf, atEnd: lowestAtEndOf(samples), limit: findLimit(measure, atHalf) };
  });
}

function findLimit(measure: string, atHalf: number): number {
  // No setting shortens the two hours of fine samples, so the second hour may add as much as the first.
  if (measure === "data/telemetry") return 2 * atHalf + folderAllowance;
  return ceilings[measure] ?? atHalf + (allowances[measure] ?? folderAllowance);
}

export const isExcessive = ({ atEnd, limit }: Growth): boolean => atEnd > limit;
