/** What `test:all` has found on one tree. `--resume` reads these results, and `test:merge` joins those of several computers. */
import { join } from "node:path";
import { listParts } from "./jobs.ts";
import { readJson, readRecord, workFolder, writeJson } from "./record.ts";
import { suites } from "./table.ts";
import type { Tree } from "./tree.ts";

export interface Results {
  /** The hash of the tree that the tests ran on. */
  readonly tree: string;
  /** The seconds of each test file and check whose newest run passed without an unaccepted skip. */
  readonly passed: Record<string, number>;
  /** The test files and checks that have failed on this tree. A later pass takes none off the list. */
  readonly failed: string[];
}

export const resultsPath = join(workFolder, "results.json");

/** This checkout's results, whichever tree they are of. */
export const readLastResults = (): Results | null => readJson<Results | null>(resultsPath, null);
export const writeResults = (results: Results): void => writeJson(resultsPath, results);

/** This checkout's results for the tree. Results of another tree say nothing about this one, so it then begins with what the record holds. */
export function readResults(tree: Tree): Results {
  const results = readLastResults();
  return results?.tree === tree.hash ? results : { tree: tree.hash, passed: readRecordedPasses(tree), failed: [] };
}

/** The files of the suites that have passed on this very tree, on whichever computer. */
function readRecordedPasses(tree: Tree): Results["passed"] {
  const { passed, seconds } = readRecord();
  const passedSuites = suites.filter(({ name }) => passed[name]?.tree === tree.hash);
  const parts = passedSuites.flatMap((suite) => listParts(suite, tree.files));
  return Object.fromEntries(parts.map((part) => [part, seconds[part] ?? 0]));
}

/** A pass in any of the results counts. The caller has checked that all of them are of `tree`. */
export function mergeResults(tree: string, all: readonly Results[]): Results {
  const passed = Object.fromEntries(all.flatMap((results) => Object.entries(results.passed)));
  const failed = new Set(all.flatMap((results) => results.failed));
  return { tree, passed, failed: [...failed].toSorted() };
}
