/** What is remembered between runs: the committed record, and this computer's speed. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { listParts } from "./jobs.ts";
import { suites } from "./table.ts";
import { hashSubject, recordPath, root, type Tree } from "./tree.ts";

/** Written by `test:all` and `test:merge` alone, so that CI needs neither a history nor the right to commit. */
export interface TestRecord {
  /** The newest tree on which every suite has passed. */
  readonly allPassedOn: string | null;
  /** For each suite, the tree on which all its files last passed, and the hash of its subject in that tree. */
  readonly passed: Record<string, { readonly tree: string; readonly subject: string }>;
  /** For each test file and each check. */
  readonly seconds: Record<string, number>;
}

export const workFolder = join(root, "node_modules/.cache/aether-tests");
const ratiosPath = join(workFolder, "ratios.json");

export const readRecord = (): TestRecord => readJson(join(root, recordPath), { allPassedOn: null, passed: {}, seconds: {} });

/** Measured over recorded time, of the jobs of the last `npm test`. */
export const readRatios = (): number[] => readJson(ratiosPath, []);
export const writeRatios = (ratios: readonly number[]): void => writeJson(ratiosPath, ratios);

/**
 * Puts the results of a tree into the record. A suite is recorded when all its files have passed on this tree, and loses its entry while one
 * of its files fails. Any other suite keeps the entry of an earlier tree. Files and suites that are gone are forgotten.
 */
export function recordResults(tree: Tree, passedSeconds: Readonly<Record<string, number>>, failed: readonly string[]): void {
  const before = readRecord();
  const passed: TestRecord["passed"] = {};
  const seconds: TestRecord["seconds"] = {};
  let hasAllPassed = true;
  for (const suite of suites) {
    const parts = listParts(suite, tree.files);
    const missing = parts.filter((part) => passedSeconds[part] === undefined);
    const earlierPass = before.passed[suite.name];
    const isFailing = missing.some((part) => failed.includes(part));
    if (missing.length === 0) passed[suite.name] = { tree: tree.hash, subject: hashSubject(suite, tree) };
    else if (earlierPass !== undefined && !isFailing) passed[suite.name] = earlierPass;
    if (missing.length > 0) hasAllPassed = false;
    for (const part of parts) {
      const time = passedSeconds[part] ?? before.seconds[part];
      if (time !== undefined) seconds[part] = time;
    }
  }
  // A tree that passed in full and then failed a test no longer counts as passed.
  const earlierTree = before.allPassedOn === tree.hash && failed.length > 0 ? null : before.allPassedOn;
  const allPassedOn = hasAllPassed ? tree.hash : earlierTree;
  writeJson(join(root, recordPath), { allPassedOn, passed: sortByKey(passed), seconds: sortByKey(seconds) });
}

const sortByKey = <A>(table: Record<string, A>): Record<string, A> =>
  Object.fromEntries(Object.entries(table).toSorted(([a], [b]) => (a < b ? -1 : 1)));

export const readJson = <A>(path: string, absent: A): A =>
  existsSync(path) ? (JSON.parse(readFileSync(path, "utf8")) as A) : absent;

export function writeJson(path: string, value: unknown): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.new`, `${JSON.stringify(value, null, 2)}\n`);
  renameSync(`${path}.new`, path);
}
