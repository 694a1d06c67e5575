/** The manual uses the field's words. The pages of docs/reference/cli are generated from the help, so this covers the help too. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { isWithin, listFiles, root } from "../suites/tree.ts";

const folders = ["docs/start", "docs/concepts", "docs/guides", "docs/runbooks", "docs/reference"];

const privateWords = [
  { word: /\bbox(es)?\b/i, instead: "host" },
  { word: /\bcards?\b/i, instead: "NIC" },
  { word: /\bsound\b/i, instead: "intact or healthy" },
];

/** Released keys and values: a code span of one word, or a key that is given a value. */
const releasedNames = /`[^`\s]+`|\b\w+ = /g;
const ordinaryUses = /\b(SD|graphics|sound) cards?\b|…sound…/g;

function findPrivateWords(line: string): readonly string[] {
  const prose = line.replace(releasedNames, " ").replace(ordinaryUses, " ");
  return privateWords.flatMap(({ word, instead }) => {
    const found = word.exec(prose);
    return found === null ? [] : [`write ${instead} for "${found[0]}"`];
  });
}

describe("private words", () => {
  it("are found in prose, but not in released keys or in their ordinary meaning", () => {
    expect(findPrivateWords("Each box has two cards.")).toEqual(['write host for "box"', 'write NIC for "cards"']);
    expect(findPrivateWords("The key `cards`, as in cards = {}, ignores SD cards.")).toEqual([]);
  });

  it("stand neither in the manual nor in the help", () => {
    const pages = listFiles().filter((file) => file.endsWith(".md") && folders.some((folder) => isWithin(file, folder)));
    const findings = pages.flatMap((page) => {
      const lines = readFileSync(join(root, page), "utf8").split("\n");
      return lines.flatMap((line, index) => findPrivateWords(line).map((advice) => `${page}:${index + 1}: ${advice}`));
    });
    expect(pages).toContain("docs/reference/cli/node.md");
    expect(findings).toEqual([]);
  });
});
