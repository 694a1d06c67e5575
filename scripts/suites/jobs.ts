/** A job is one child process: a check, the build of an image, one process test file, or a batch of unit test files. */
import type { Suite } from "./suite.ts";
import { kindOf, listTests } from "./tree.ts";

export interface Job {
  readonly suite: string;
  readonly name: string;
  readonly kind: "check" | "image" | "unit" | "process";
  /** The keys of its times in the record: test files, or the name of a check. */
  readonly parts: readonly string[];
  /** In workers. */
  readonly cost: number;
  /** Expected, on the computer that wrote the record. */
  readonly seconds: number;
  /** The name of a job that has to end first. */
  readonly after?: string;
}

/**
 * A test with a cluster waits for a third of its time, so two cores carry three. The unit tests of `npm test` wait for half of theirs.
 * Emulated machines miss deadlines beside others.
 */
export const costs = { light: 0.5, quick: 0.75, cluster: 1, core: 1.5, alone: Infinity } as const;

/** The linter computes all types for its own rules, so it reports the compiler's errors too. Each file is under its nearest tsconfig.json. */
export const lintArguments = ["node_modules/oxlint/bin/oxlint", "--type-check"];
export const formatArguments = ["node_modules/oxfmt/bin/oxfmt", "--check"];

/**
 * The compiler is a Go program that keeps most of what it allocates, so collecting garbage as often as usual only costs time.
 * Near the limit, Go collects sooner.
 */
export const checkEnvironment = { GOGC: "400", GOMEMLIMIT: "5GiB" };

/** Arguments of node. */
export const checks: Readonly<Record<string, readonly string[]>> = {
  "types-and-lint": [...lintArguments, "."],
  "manual-words": ["scripts/lint/manual-words.ts"],
  format: formatArguments,
};

/** The names of the suite's checks, and its test files. */
export function listParts(suite: Suite, files: readonly string[]): readonly string[] {
  const ownChecks = suite.hasChecks === true ? Object.keys(checks) : [];
  return [...ownChecks, ...listTests(suite, files)];
}

/** For what the record does not know. An image is not recorded, because it is cached on the computer that writes the record. */
export const guessedSeconds = { check: 30, image: 150, openzfs: 750, unit: 2, process: 60 };
/** Each batch loads the sources again, which takes seconds; a longer one leaves workers idle at the end. */
const batchSeconds = 90;

/** The longest first. `parts` are test files and names of checks. */
export function makeJobs(
  suite: Suite,
  parts: readonly string[],
  recorded: Readonly<Record<string, number>>,
  isShort: boolean,
  workers = 2 * costs.core,
): Job[] {
  const kindOfPart = (part: string): Job["kind"] => (part in checks ? "check" : kindOf(part));
  const sumSeconds = (some: readonly string[]): number =>
    some.reduce((sum, part) => sum + (recorded[part] ?? guessedSeconds[kindOfPart(part)]), 0) *
    (isShort ? (suite.short ?? 1) : 1);
  const makeJob = (name: string, kind: Job["kind"], some: readonly string[]): Job => ({
    suite: suite.name,
    name,
    kind,
    parts: some,
    cost: costOf(suite, kind),
    seconds: kind === "image" ? guessedSeconds[name === "openzfs" ? name : kind] : sumSeconds(some),
  });

  const units = parts.filter((part) => kindOfPart(part) === "unit");
  const batches = splitIntoBatches(suite, units, sumSeconds, workers);
  const jobs = [
    ...batches.map((batch) => makeJob(`${batch[0]}${batch.length > 1 ? ` and ${batch.length - 1} more` : ""}`, "unit", batch)),
    ...parts.filter((part) => !units.includes(part)).map((part) => makeJob(part, kindOfPart(part), [part])),
  ].toSorted((a, b) => b.seconds - a.seconds);
  if (suite.image === undefined || jobs.length === 0) return jobs;
  const after = suite.image;
  return [makeJob(after, "image", []), ...jobs.map((job) => ({ ...job, after }))];
}

/** Most unit tests of the slow suites only compute. Those of the first suite also wait for sockets, timers and programs. */
function costOf(suite: Suite, kind: Job["kind"]): number {
  if (kind === "process") return costs[suite.cost ?? "cluster"];
  return suite.when === "first" ? costs.quick : costs.core;
}

/**
 * Neighbours stay together, since they load the same modules. A batch of the first suite loads most of the sources, so that suite has few:
 * each takes one worker's share of what is left, and the short last ones fill the workers' gaps.
 */
function splitIntoBatches(
  suite: Suite,
  files: readonly string[],
  sumSeconds: (files: readonly string[]) => number,
  workers: number,
): string[][] {
  const batches: string[][] = [];
  let limitSeconds = batchSeconds;
  for (const [index, file] of files.entries()) {
    const last = batches.at(-1);
    if (last !== undefined && sumSeconds([...last, file]) <= limitSeconds) {
      last.push(file);
    } else {
      batches.push([file]);
      if (suite.when === "first") limitSeconds = Math.max(batchSeconds, sumSeconds(files.slice(index)) / (workers / costs.quick));
    }
  }
  return batches;
}
