/**
 * The lint of the manual, which oxlint cannot read: it uses the field's words. The pages of docs/reference/cli are generated from the help,
 * so this covers the help too.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../suites/tree.ts";

const folders = ["docs/handbook", "docs/start", "docs/concepts", "docs/guides", "docs/runbooks", "docs/reference"];

const privateWords = [
  { word: /\bbox(es)?\b/i, instead: "host" },
  { word: /\bcards?\b/i, instead: "NIC" },
  { word: /\bsound\b/i, instead: "intact or healthy" },
];

/** Released keys and values: a code span of one word, or a key that is given a value. */
const releasedNames = /`[^`\s]+`|\b\w+ = /g;
const ordinaryUses = /\b(SD|graphics|sound) cards?\b|…sound…/g;

export function findPrivateWords(line: string): readonly string[] {
  const prose = line.replace(releasedNames, " ").replace(ordinaryUses, " ");
  return privateWords.flatMap(({ word, instead }) => {
    const found = word.exec(prose);
    return found === null ? [] : [`write ${instead} for "${found[0]}"`];
  });
}

function lintPage(page: string): readonly string[] {
  const lines = readFileSync(join(root, page), "utf8").split("\n");
  return lines.flatMap((line, index) => findPrivateWords(line).map((advice) => `${page}:${index + 1}: ${advice}`));
}

if (process.argv[1] === import.meta.filename) {
  const files = folders.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).map((name) => join(folder, name)),
  );
  const findings = files.filter((file) => file.endsWith(".md")).flatMap(lintPage);
  for (const finding of findings) console.error(finding);
  process.exitCode = findings.length === 0 ? 0 : 1;
}
