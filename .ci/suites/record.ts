/** What is remembered between runs: the committed record, and this checkout's progress. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { recordPath, root } from "./tree.ts";

/** Written by `npm run test:all` alone, so that CI needs neither a history nor the right to commit. */
export interface TestRecord {
  /** For each suite, the hash of its subject when it last passed. */
  readonly passed: Record<string, string>;
  /** For each test file and each check. */
  readonly seconds: Record<string, number>;
}

export interface Progress {
  /** For each file that has passed in `test:all` without an unaccepted skip, the hash of its suite's subject then. */
  readonly passed: Record<string, string>;
  /** Measured over recorded time, of the jobs of the last `npm test`. */
  ratios: readonly number[];
}

export const workFolder = join(root, "node_modules/.cache/aether-tests");
const progressPath = join(workFolder, "progress.json");

export const readRecord = (): TestRecord => read(join(root, recordPath), { passed: {}, seconds: {} });
export const readProgress = (): Progress => read(progressPath, { passed: {}, ratios: [] });
export const writeProgress = (progress: Progress): void => write(progressPath, progress);

/** Sorted, and only with `names`: files and suites that are gone are forgotten. */
export function writeRecord({ passed, seconds }: TestRecord, names: ReadonlySet<string>): void {
  const tidy = <A>(table: Record<string, A>) =>
    Object.fromEntries(
      Object.entries(table)
        .filter(([name]) => names.has(name))
        .toSorted(([a], [b]) => (a < b ? -1 : 1)),
    );
  write(join(root, recordPath), { passed: tidy(passed), seconds: tidy(seconds) });
}

const read = <A>(path: string, empty: A): A => (existsSync(path) ? (JSON.parse(readFileSync(path, "utf8")) as A) : empty);

function write(path: string, value: unknown): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.new`, `${JSON.stringify(value, null, 2)}\n`);
  renameSync(`${path}.new`, path);
}
