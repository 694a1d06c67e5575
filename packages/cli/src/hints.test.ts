/** What the command and its servers tell people to type exists, and can be typed as it is printed. */
import { globSync, readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { describe, expect, it } from "vitest";
import { commands, groups } from "./commands.ts";
import { Failure } from "./base/terminal/failure.ts";
import { findByPath, parseCommandLine } from "./base/terminal/parse.ts";
import { respelled } from "./testing/released/removed-spellings.ts";
import { unpackManual } from "./testing/released-manuals/manual.ts";

const packages = join(import.meta.dirname, "../..");
const files = ["cli", "cloud", "core", "node", "store"]
  .flatMap((name) => readdirSync(join(packages, name, "src"), { recursive: true, withFileTypes: true }))
  .map((entry) => relative(packages, join(entry.parentPath, entry.name)))
  .filter((file) => file.endsWith(".ts") && !file.endsWith(".test.ts") && !file.includes("/testing/"));

const docs = readdirSync(join(packages, "../docs"), { recursive: true, withFileTypes: true })
  .map((entry) => join(entry.parentPath, entry.name))
  .filter((file) => file.endsWith(".md"));

interface Text {
  readonly file: string;
  readonly text: string;
}

/** The strings of the sources. What stands in `${…}` becomes a number, which may stand for a name as well. */
const texts: readonly Text[] = files.flatMap((file) => {
  const source = readFileSync(join(packages, file), "utf8")
    .replaceAll(/^ *(?:\/\/|\/?\*).*$/gm, "")
    // A prefix that the code looks for is not printed.
    .replaceAll(/\.startsWith\("[^"\\]*"\)/g, "")
    .replaceAll(/\$\{(?:[^{}]|\{[^{}]*\})*\}/g, "3");
  return [...source.matchAll(/"((?:[^"\\\n]|\\.)*)"|`((?:[^`\\]|\\.)*)`/g)].map(([, double, back]) => ({
    file,
    text: (double ?? back ?? "").replaceAll("\\n", "\n").replaceAll(/\\(.)/g, "$1"),
  }));
});

/** From the word after `aether` to a mark, a remark or the end. The colon of cp's WORKLOAD:PATH is no mark. */
const mention = /(`?)\baether (?=[a-z])((?:(?! {2}| #| …)[^;,:()|·\n`&>]|(?<=aether workload cp \S+):)+)/g;
/** What follows where aether itself is spoken of. */
const aboutAether = new Set(["command", "checkpoint", "runs", "that", "works"]);

/** A line of a terminal in words; placeholders for numbers and times become such. */
const wordsOf = (line: string): readonly string[] =>
  [...line.replace(/(?:(?<! )\.)? *$/, "").matchAll(/'([^']*)'|[^ ]+/g)].map(([word, quoted]) => {
    if (word === "N") return "3";
    return word === "TIME" ? "1m" : (quoted ?? word);
  });

/** The most words at the beginning that name a command. */
const commandPath = (words: readonly string[]): readonly string[] =>
  [4, 3, 2, 1].map((count) => words.slice(0, count)).find((path) => findByPath(path, commands) !== undefined) ?? [];

/** Null where it can be typed as it stands, or up to where the sentence around it goes on: "aether cluster start brings it back". */
function faultOf(words: readonly string[]): string | null {
  const path = commandPath(words);
  const ends = words.flatMap((word, at) => (path.length > 0 && at >= path.length && /^[a-z]+$/.test(word) ? [at] : []));
  const faults = [words.length, ...ends].map((end) => parseFault(words.slice(0, end)));
  return faults.includes(null) ? null : (faults[0] ?? null);
}

function parseFault(words: readonly string[]): string | null {
  if (findByPath(words, groups) !== undefined) return null;
  try {
    parseCommandLine(words, commands, groups);
    return null;
  } catch (error) {
    if (error instanceof Failure) return error.message;
    throw error;
  }
}

function listFaultsInBlocks(page: string, respell = (line: string): string => line): readonly string[] {
  const blocks = readFileSync(page, "utf8").matchAll(/^```(?:sh|console)\n([^]*?)^```/gm);
  const lines = [...blocks].flatMap(([, block = ""]) => [...block.matchAll(mention)].map(([, , line = ""]) => line));
  return lines.flatMap((line) => {
    const fault = faultOf(wordsOf(respell(line)));
    return fault === null ? [] : [`${relative(packages, page)}: aether ${line.trim()}: ${fault}`];
  });
}

describe("what the manual of the last release tells people to type", () => {
  const pages = globSync(join(unpackManual(), "docs/**/*.md"));

  it("is still taken, or is in the changelog's table", () => {
    expect(pages).not.toEqual([]);
    expect(pages.flatMap((page) => listFaultsInBlocks(page, respelled))).toEqual([]);
  });
});

describe("what people are told to type", () => {
  const mentions = texts.flatMap(({ file, text }) =>
    [...text.matchAll(mention)].map(([, quote, line = ""]) => ({ file, line, words: wordsOf(line), isNamed: quote === "`" })),
  );

  it("is found by this test", () => {
    expect(mentions.length).toBeGreaterThan(100);
    expect(faultOf(wordsOf("cluster instances shows those there are"))).toContain("no command");
    expect(faultOf(wordsOf("fence confirm n1 says that it is off"))).toContain("--reason");
    expect(faultOf(wordsOf("cluster start brings it back."))).toBeNull();
  });

  it("is taken by aether as it stands", () => {
    const wrong = mentions
      .filter(({ words }) => !aboutAether.has(words[0] ?? ""))
      .flatMap(({ file, line, words, isNamed }) => {
        // In backquotes a command is named, and need not have what it wants.
        const fault = isNamed && commandPath(words).length > 0 ? null : faultOf(words);
        return fault === null ? [] : [`${file}: aether ${line.trim()}: ${fault}`];
      });
    expect([...new Set(wrong)]).toEqual([]);
  });

  it("is right in the blocks of the docs, too", () => {
    expect(docs.flatMap((page) => listFaultsInBlocks(page))).toEqual([]);
  });

  it("has only commands and flags that exist, also in the text of a page", () => {
    const wrong = [...docs, join(packages, "../README.md")].flatMap((file) =>
      [...readFileSync(file, "utf8").matchAll(mention)].flatMap(([, quote, line = ""]) => {
        const fault = quote === "`" ? parseFault(wordsOf(line)) : null;
        const isUnknown = fault !== null && / has no (?:command|flag) /.test(fault);
        return isUnknown ? [`${relative(packages, file)}: aether ${line.trim()}: ${fault}`] : [];
      }),
    );
    expect(wrong).toEqual([]);
  });

  it("needs no checkout", () => {
    // Run from a checkout alone, or a page of one.
    const ofCheckout = [
      "cloud/src/smoke/smoke.ts",
      "core/src/config/reference.ts",
      "cli/src/reference.ts",
      "cli/src/base/bundle/bundle.ts",
    ];
    const wrong = texts.filter(
      ({ file, text }) => !ofCheckout.includes(file) && /\bnpx |\bnpm (?:run|ci|test)\b|fixtures\//.test(text),
    );
    expect(wrong).toEqual([]);
  });
});
