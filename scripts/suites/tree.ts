/** The files of the checkout, which suite each test file belongs to, and the hashes of the tree and of a suite's subject. None of it needs git. */
import { createHash, hash } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import ignore from "ignore";
import type { Suite } from "./suite.ts";
import { suites } from "./table.ts";

export const root = resolve(import.meta.dirname, "../..");
export const recordPath = "scripts/suites/record.json";

export const isWithin = (file: string, path: string): boolean =>
  file.startsWith(path) && (file.length === path.length || file[path.length] === "/");
export const kindOf = (file: string): "unit" | "process" => (file.endsWith(".process.test.ts") ? "process" : "unit");
export const isTest = (file: string): boolean => file.endsWith(".test.ts") && !isWithin(file, "fixtures");

/** All that .gitignore does not name, sorted, relative to `top`. */
export function listFiles(top = root): readonly string[] {
  const ignored = ignore().add([".git", readFileSync(join(top, ".gitignore"), "utf8")].join("\n"));
  const list = (folder: string): string[] =>
    readdirSync(join(top, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return ignored.ignores(`${path}/`) ? [] : list(path);
      return entry.isFile() && !ignored.ignores(path) ? [path] : [];
    });
  return list("").toSorted();
}

/** The suites that name the test file by the longest path. A test holds that this is exactly one. */
export function findOwners(file: string, table = suites): readonly Suite[] {
  const lengths = table.map((suite) =>
    Math.max(0, ...(suite[kindOf(file)] ?? []).filter((path) => isWithin(file, path)).map((path) => path.length)),
  );
  const longest = Math.max(1, ...lengths);
  return table.filter((_, at) => lengths[at] === longest);
}

export function listTests(suite: Suite, files: readonly string[], table = suites): readonly string[] {
  const named = files.filter((file) => isTest(file) && suite[kindOf(file)]?.some((path) => isWithin(file, path)));
  return named.filter((file) => findOwners(file, table)[0] === suite);
}

/** The checkout at one moment, without the record, which cannot hold its own hash. */
export interface Tree {
  readonly files: readonly string[];
  /** Of each file's contents. */
  readonly digests: ReadonlyMap<string, string>;
  /** When each file was last written. These times are no part of the hash. */
  readonly modifiedAtMs: ReadonlyMap<string, number>;
  /** Of all names and contents. */
  readonly hash: string;
}

export function readTree(top = root): Tree {
  // The record is written under another name first.
  const files = listFiles(top).filter((file) => !file.startsWith(recordPath));
  const modifiedAtMs = new Map(files.map((file) => [file, statSync(join(top, file)).mtimeMs]));
  const digests = new Map(files.map((file) => [file, hash("sha256", readFileSync(join(top, file)))]));
  return { files, digests, modifiedAtMs, hash: hashFiles(files, digests) };
}

/** The files that were added, written or removed. A change that was undone counts too, because a test may have read the file meanwhile. */
export function listChanges(before: Tree, after: Tree): readonly string[] {
  const files = new Set([...before.files, ...after.files]);
  return [...files].filter(
    (file) =>
      before.digests.get(file) !== after.digests.get(file) || before.modifiedAtMs.get(file) !== after.modifiedAtMs.get(file),
  );
}

/** Of the suite's own tests and of what it covers. Tests of other suites are no part of a subject. */
export function hashSubject(suite: Suite, tree: Tree, table = suites): string {
  const own = new Set(listTests(suite, tree.files, table));
  const isCovered = (file: string): boolean => suite.covers.some((path) => isWithin(file, path));
  const subject = tree.files.filter((file) => (isTest(file) ? own.has(file) : isCovered(file)));
  return hashFiles(subject, tree.digests);
}

function hashFiles(files: readonly string[], digests: Tree["digests"]): string {
  const sum = createHash("sha256");
  for (const file of files) sum.update(`${file}\0${digests.get(file)}\0`);
  return sum.digest("hex").slice(0, 16);
}
