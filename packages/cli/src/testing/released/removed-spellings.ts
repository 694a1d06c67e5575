/** The changelog's table "Removed spellings", for tests that type the lines of the last release into today's command. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { findByPath } from "../../base/terminal/parse.ts";
import { commands, groups } from "../../commands.ts";

interface Respelling {
  readonly before: string;
  readonly now: string;
}

const changelog = readFileSync(join(import.meta.dirname, "../../../../../CHANGELOG.md"), "utf8");
const table = /^### Removed spellings\n([^]*?)^#/m.exec(changelog)?.[1] ?? "";
const spans = (cell: string): readonly string[] => Array.from(cell.matchAll(/`([^`]+)`/g), ([, span = ""]) => span);

/** The code spans of a row's two cells correspond in order. A single span on the right stands for all. */
const respellings: readonly Respelling[] = table.split("\n").flatMap((row) => {
  const [, left = "", right = ""] = row.split("|");
  const today = spans(right);
  return spans(left).map((before, index) => ({ before, now: today[index] ?? today[0] ?? "" }));
});
const isOfFlag = ({ before, now }: Respelling): boolean =>
  before.includes(" -") && (now.startsWith("-") || now.startsWith(before.slice(0, before.indexOf(" -"))));
/** An argument stands before further words, so it must be carried over by its name. */
const movesArguments = ({ before }: Respelling): boolean => / [A-Z]+ /.test(before);

const ofFlags = respellings.filter(isOfFlag);
const ofArguments = respellings.filter(movesArguments);
const ofCommands = respellings.filter((respelling) => !isOfFlag(respelling) && !movesArguments(respelling));

/** A line of the last release, without `aether`, in today's spelling. A line that the table does not have stays as it is. */
export const respelled = (line: string): string =>
  ofFlags.reduce(respellFlag, respellCommand(ofArguments.reduce(moveArguments, line)));

function moveArguments(line: string, { before, now }: Respelling): string {
  const pattern = new RegExp(`^${before.replaceAll(/[A-Z]+/g, "(?<$&>[^ -]\\S*)")}`);
  return line.replace(pattern, now.replaceAll(/[A-Z]+/g, "$$<$&>"));
}

/** The longest spelling that the line begins with counts. `…` stands for the verbs of a group, and a word in capitals for an argument. */
function respellCommand(line: string): string {
  const [found] = ofCommands
    .filter(({ before }) => `${line} `.startsWith(`${pathOf(before)} `))
    .toSorted((a, b) => pathOf(b.before).length - pathOf(a.before).length);
  // `alerts` alone is no `alerts …`.
  if (found === undefined || (found.before.endsWith("…") && !/^ [a-z]/.test(line.slice(pathOf(found.before).length))))
    return line;
  const rest = line.slice(pathOf(found.before).length);
  // `fence start a1` is not `fence NODE`.
  const nextWord = rest.trim().split(" ", 1)[0] ?? "";
  const hasOwnVerb = findByPath([...pathOf(found.before).split(" "), nextWord], [...commands, ...groups]) !== undefined;
  return hasOwnVerb || nextWord === "--help" ? line : pathOf(found.now) + rest;
}

/** A flag that has become the argument leaves its value behind. */
function respellFlag(line: string, { before, now }: Respelling): string {
  const [path = "", flag = ""] = pathOf(before).split(/ (?=-)/);
  if (!line.startsWith(`${path} `)) return line;
  const today = /--[a-z-]+/.exec(now)?.[0];
  return line.replaceAll(new RegExp(` ${flag}(?![a-z-])`, "g"), today === undefined ? "" : ` ${today}`);
}

const pathOf = (spelling: string): string => spelling.replace(/ (?:…|[A-Z]+)$/, "");
