/**
 * Decides what a command line asks for: to run a command, or to show help. Any other line is a usage Failure (exit code 2).
 *
 * The steps run in this order, and the first fault is the one that the user sees:
 * 1. `--version` and `help COMMAND` are rewritten to Aether's own spelling.
 * 2. The leading words that name a group or a command are taken as the path.
 * 3. A group with `--help`, and a line without a path and without other words, show help. Otherwise the path must name a command.
 * 4. The flags are read from left to right. They may stand anywhere after the path, and `--` ends them.
 * 5. `--help` shows the command's help. So help forgives a missing flag or argument, but not an unknown flag or a wrong value.
 * 6. The required flags are checked, then the arguments, and last the format of `--output`.
 *
 * Every start of the program loads this module, so it imports little.
 */
import {
  globalFlags,
  type Argument,
  type CommandSpec,
  type Flag,
  type Group,
  type Invocation,
  type OutputFormat,
} from "./command.ts";
import { usage, type Failure } from "./failure.ts";
import { flagSynonyms, habitHint, kindHint } from "./other-tools-hints.ts";
import { flagMs } from "./span.ts";
import { suggest } from "./suggest.ts";
import { homePath } from "./text-file.ts";

export type Parsed =
  | { readonly kind: "run"; readonly call: Invocation }
  /** Help was asked for; the path may be a command, a group or empty. */
  | { readonly kind: "help"; readonly path: readonly string[] };

/** The words that name a command or a group, such as ["cluster", "status"]. */
type Path = readonly string[];

/** A switch is `true`, a duration is its milliseconds, and a flag that may be repeated is a list. */
type FlagValue = string | number | true | readonly string[];

interface CommandTable {
  readonly commands: readonly CommandSpec[];
  readonly groups: readonly Group[];
}

/** A command line, divided into its path and the rest. */
interface SplitLine {
  readonly path: Path;
  /** All words that are not the path, with the flags that stood before or within it. */
  readonly otherWords: readonly string[];
  /** The word at which the path ended: a mistyped verb, or the command's first argument or flag. Undefined at the end of the line. */
  readonly stopWord: string | undefined;
  readonly wordAfterStop: string | undefined;
}

interface FlagsAndArguments {
  /** By the flag's name. */
  readonly values: Map<string, FlagValue>;
  readonly positional: readonly string[];
}

const dayMs = 86_400_000;

/** Every command takes it, so that a script need not know which of them ask. Help lists it for those that do, which declare it. */
const yes: Flag = { name: "yes", short: "y", kind: "switch", about: "do not ask" };

/** Throws a usage Failure that names what is wrong, what would be right and where to read on. */
export function parseCommandLine(words: readonly string[], commands: readonly CommandSpec[], groups: readonly Group[]): Parsed {
  const table = { commands, groups };
  const line = splitAtPath(rewriteHabits(words), table);
  const { path } = line;
  const command = findByPath(path, commands);
  // The verbs of such a group would hide that what most people want is in another.
  const leadsElsewhere = line.stopWord === undefined && findByPath(path, groups)?.firstExamples !== undefined;
  if (command === undefined && (leadsElsewhere || asksOnlyForHelp(line))) return { kind: "help", path };
  if (command === undefined) throw missingCommand(line, table);
  try {
    return parseCall(command, line.otherWords);
  } catch (error) {
    throw findMistakenVerb(line, table) ?? error;
  }
}

export const findByPath = <Named extends CommandSpec | Group>(
  path: readonly string[],
  all: readonly Named[],
): Named | undefined => all.find((named) => samePath(named.path, path));

/** The words that may follow a path, in the order of the table. Hidden commands are left out. */
export function nextWords(
  path: readonly string[],
  commands: readonly CommandSpec[],
  groups: readonly Group[],
): readonly string[] {
  const below = [...groups, ...commands.filter((command) => command.hidden !== true)]
    .filter((named) => named.path.length > path.length && startsWith(named.path, path))
    .map((named) => named.path[path.length] ?? "");
  return [...new Set(below)];
}

/** Milliseconds of "500ms", "1m30s", "1.5h" or "30" (seconds); null when it is none of these or longer than a day. */
export function parseDuration(text: string): number | null {
  const ms = flagMs(text);
  return ms <= dayMs ? ms : null;
}

// Finding the command

/** Rewrites what other tools have taught people to type: a lone `--version` to `version`, and `help COMMAND` to `COMMAND --help`. */
function rewriteHabits(words: readonly string[]): readonly string[] {
  const [first = "", ...rest] = words;
  if (words.length === 1 && ["--version", "-V", "-v"].includes(first)) return ["version"];
  if (first !== "help") return words;
  const topic = rest.filter((word) => word !== "help" && !word.startsWith("-"));
  return [...topic, "--help"];
}

/** Takes the longest run of leading words that names a group or a command. Global flags may stand before and between those words. */
function splitAtPath(words: readonly string[], table: CommandTable): SplitLine {
  const knownPaths = [...table.commands, ...table.groups].map((named) => named.path);
  let path: Path = [];
  const otherWords: string[] = [];
  let index = 0;
  for (; index < words.length; index++) {
    const word = words[index] ?? "";
    if (!word.startsWith("-") || word === "--") {
      const longerPath = [...path, word];
      if (!knownPaths.some((known) => startsWith(known, longerPath))) break;
      path = longerPath;
      continue;
    }
    const globalFlag = findFlag(word, globalFlags);
    // A flag of the command's own ends the path, because the next word may be its value.
    if (globalFlag === undefined && findByPath(path, table.commands) !== undefined) break;
    otherWords.push(word);
    const takesNextWord = globalFlag !== undefined && globalFlag.kind !== "switch" && attachedValue(word) === undefined;
    if (takesNextWord) {
      index++;
      otherWords.push(...words.slice(index, index + 1));
    }
  }
  otherWords.push(...words.slice(index));
  return { path, otherWords, stopWord: words[index], wordAfterStop: words[index + 1] };
}

/** A word that names nothing is an error even beside `--help`, so that `aether nodee --help` suggests `aether node`. */
function asksOnlyForHelp({ path, otherWords, stopWord }: SplitLine): boolean {
  if (stopWord !== undefined) return false;
  const isEmptyLine = path.length === 0 && otherWords.length === 0;
  return isEmptyLine || otherWords.includes("--help") || otherWords.includes("-h");
}

/** A command takes a wrong verb for its argument. If that is the likely fault of a refused line, this failure speaks of the verb. */
function findMistakenVerb(line: SplitLine, table: CommandTable): Failure | undefined {
  const { path, stopWord } = line;
  if (stopWord === undefined || stopWord.startsWith("-")) return undefined;
  const wordsBelow = (group: Path): readonly string[] => nextWords(group, table.commands, table.groups);
  const ofOtherGroup = kindHint(path.join(" "), stopWord, wordsBelow);
  if (ofOtherGroup !== undefined) return usage(`${commandText(path)} has no command ${JSON.stringify(stopWord)}`, ofOtherGroup);
  if (findByPath(path, table.groups) === undefined) return undefined;
  const isLikeVerb = (otherToolsHint(stopWord, line, table) ?? suggest(stopWord, wordsBelow(path))) !== undefined;
  return isLikeVerb ? missingCommand(line, table) : undefined;
}

/** The hint for a line that kubectl, Docker, Nomad or Proxmox would take, such as `get pods`. Undefined for other lines. */
const otherToolsHint = (word: string, line: SplitLine, { commands, groups }: CommandTable): string | undefined =>
  habitHint(line.path, word, line.wordAfterStop, (group) => nextWords(group, commands, groups));

/** The hint is the first that applies: another tool's habit, a longer path that has the word, a verb near the word, the help. */
function missingCommand(line: SplitLine, table: CommandTable): Failure {
  const { path, stopWord } = line;
  const verbs = nextWords(path, table.commands, table.groups);
  if (stopWord === undefined) return usage(`${commandText(path)} needs a command: ${verbs.join(", ")}`, seeHelp(path));
  const nearVerb = suggest(stopWord, verbs);
  const meantPath = findLongerPath(line, table) ?? (nearVerb === undefined ? undefined : [...path, nearVerb]);
  const ownHint = meantPath === undefined ? seeHelp(path) : `did you mean: ${commandText(meantPath)}`;
  const hint = otherToolsHint(stopWord, line, table) ?? ownHint;
  return usage(`${commandText(path)} has no command ${JSON.stringify(stopWord)}`, hint);
}

/** For `aether status` it is `cluster status`, for `aether tls list` `ingress tls list`, and for `aether volume cancel` `volume job cancel`. */
function findLongerPath(
  { path, stopWord = "", wordAfterStop = "" }: SplitLine,
  { commands, groups }: CommandTable,
): Path | undefined {
  const below = [...commands.filter(({ hidden }) => hidden !== true), ...groups]
    .map((named) => named.path)
    .filter((known) => startsWith(known, path));
  const endingIn = (end: Path): Path | undefined => below.find((known) => samePath(known.slice(-end.length), end));
  return endingIn([stopWord, wordAfterStop]) ?? endingIn([stopWord]);
}

// Reading the command's flags and arguments

function parseCall(command: CommandSpec, words: readonly string[]): Parsed {
  const { values, positional } = readFlags(words, command);
  if (values.get("help") === true) return { kind: "help", path: command.path };
  checkRequiredFlags(command, values);

  const args = readArguments(command, positional);
  refuseSurplusArgument(command, positional);
  const lastArgument = command.args.at(-1);
  // A command reads an argument of many words as it reads a repeated flag, with `call.texts`.
  if (lastArgument?.many === true) {
    const texts = positional.slice(command.args.length - 1).map((word) => expandIfFile(lastArgument, word));
    values.set(lastArgument.name, texts);
  }
  return { kind: "run", call: makeInvocation(command, values, args) };
}

/** Separates flags from arguments. A flag with a value takes the next word whatever that is, even if it begins with "-". */
function readFlags(words: readonly string[], command: CommandSpec): FlagsAndArguments {
  const flags = [...command.flags, ...globalFlags, yes];
  const values = new Map<string, FlagValue>();
  const positional: string[] = [];
  for (let index = 0; index < words.length; index++) {
    const word = words[index] ?? "";
    if (word === "--") {
      positional.push(...words.slice(index + 1));
      break;
    }
    if (!looksLikeFlag(word)) {
      positional.push(word);
      continue;
    }
    const flag = findFlag(word, flags);
    // In `aether exec web apt install -y` the flag must not vanish without a word.
    if (flag === undefined || (flag === yes && followsProgram(command, positional))) throw unknownFlag(word, command, positional);
    if (values.has(flag.name) && flag.many !== true) throw usage(`--${flag.name} is given twice`, seeHelp(command.path));
    if (flag.kind === "switch") {
      if (word.includes("=")) throw usage(`--${flag.name} takes no value`, seeHelp(command.path));
      values.set(flag.name, true);
      continue;
    }
    const text = attachedValue(word) ?? words[++index];
    if (text === undefined) throw usage(`--${flag.name} needs a value: ${flagSyntax(flag)}`, flag.about);
    const value = parseFlagValue(flag, text);
    if (flag.many === true) appendValues(values, flag.name, [String(value)]);
    else values.set(flag.name, value);
  }
  return { values, positional };
}

/** A lone "-" and a negative number are arguments, not flags. */
const looksLikeFlag = (word: string): boolean => word.startsWith("-") && word !== "-" && !/^-\d/.test(word);

/** Finds a flag by its name or its letter. A long name is never abbreviated, and letters cannot be combined as in `-it`. */
function findFlag(word: string, flags: readonly Flag[]): Flag | undefined {
  const name = withoutValue(word);
  const named = flags.find((flag) => name === `--${flag.name}` || (flag.short !== undefined && name === `-${flag.short}`));
  if (named !== undefined) return named;
  // A value may follow the letter directly, as in `-ojson`.
  return flags.find((flag) => flag.kind !== "switch" && flag.short !== undefined && word.startsWith(`-${flag.short}`));
}

/** "--output" of "--output=json". */
const withoutValue = (word: string): string => word.split("=", 1)[0] ?? "";

/** The value that stands in the same word as its flag: `--output=json`, `-o=json`, `-ojson`. */
function attachedValue(word: string): string | undefined {
  const equalsIndex = word.indexOf("=");
  if (word.startsWith("--")) return equalsIndex < 0 ? undefined : word.slice(equalsIndex + 1);
  if (equalsIndex === 2) return word.slice(3);
  return word.length === 2 ? undefined : word.slice(2);
}

/** In `aether exec web ls -l` the flag probably belongs to the program that is to run. */
const followsProgram = ({ args }: CommandSpec, positionalSoFar: readonly string[]): boolean =>
  args.at(-1)?.name === "command" && positionalSoFar.length >= args.length;

function unknownFlag(word: string, command: CommandSpec, positionalSoFar: readonly string[]): Failure {
  const message = `${commandText(command.path)} has no flag ${withoutValue(word)}`;
  if (followsProgram(command, positionalSoFar)) return usage(message, "if it is the command's, write -- before the command");
  const knownNames = [...command.flags, ...globalFlags].map((flag) => flag.name);
  const name = withoutValue(word).replace(/^-+/, "");
  const takesFile = command.args.some(({ completion }) => completion === "file");
  if (takesFile && ["f", "file", "config"].includes(name)) return usage(message, "name the file without a flag");
  const sameInMeaning = knownNames.find((known) => known === flagSynonyms.get(name) || known.startsWith(`${name}-`));
  const nearName = sameInMeaning ?? suggest(name, knownNames);
  const ownHint = nearName === undefined ? seeHelp(command.path) : `did you mean: --${nearName}`;
  return usage(message, habitHint(command.path, word) ?? ownHint);
}

function parseFlagValue(flag: Flag, text: string): string | number {
  const expected = (what: string): Failure =>
    usage(
      `--${flag.name} ${JSON.stringify(text)}: ${what} is expected`,
      `${flag.about}; for example --${flag.name} ${exampleValue(flag)}`,
    );
  if (flag.kind === "integer") {
    if (!/^\d{1,15}$/.test(text)) throw expected("a whole number");
    return Number(text);
  }
  if (flag.kind === "duration") {
    const ms = parseDuration(text);
    if (ms !== null) return ms;
    const isTooLong = flagMs(text) > 0;
    throw expected(isTooLong ? "a duration of at most 24h" : "a duration such as 500ms, 30s, 5m or 1h");
  }
  // A list of words for completion is also the list of the values that are allowed.
  if (Array.isArray(flag.completion) && !flag.completion.includes(text)) throw expected(`one of ${flag.completion.join(", ")}`);
  return expandIfFile(flag, text);
}

function exampleValue(flag: Flag): string {
  if (flag.kind === "integer") return "3";
  if (flag.kind === "duration") return "30s";
  return Array.isArray(flag.completion) ? String(flag.completion.at(-1)) : (flag.placeholder ?? "VALUE");
}

/** In the name of a file, `homePath` replaces a leading `~` by the home folder. It refuses `~USER/` with a usage Failure. */
const expandIfFile = ({ completion }: Flag | Argument, text: string): string => (completion === "file" ? homePath(text) : text);

function checkRequiredFlags({ path, flags }: CommandSpec, values: ReadonlyMap<string, FlagValue>): void {
  const missing = flags.find((flag) => flag.required === true && !values.has(flag.name));
  if (missing !== undefined) throw usage(`${commandText(path)} needs ${flagSyntax(missing)} (${missing.about})`, seeHelp(path));
}

function readArguments(command: CommandSpec, positional: readonly string[]): Record<string, string> {
  const args: Record<string, string> = {};
  for (const [index, argument] of command.args.entries()) {
    const word = positional[index];
    if (word !== undefined) args[argument.name] = expandIfFile(argument, word);
    else if (argument.optional !== true)
      throw usage(`${commandText(command.path)} needs ${argument.name.toUpperCase()} (${argument.about})`, seeHelp(command.path));
  }
  return args;
}

function refuseSurplusArgument({ path, args, flags }: CommandSpec, positional: readonly string[]): void {
  const surplus = positional[args.length];
  if (surplus === undefined || args.at(-1)?.many === true) return;
  // A join token is a secret, so its message does not repeat the word.
  const isJoinToken = surplus.startsWith("aether1.") && flags.some(({ name }) => name === "token");
  if (isJoinToken) throw usage(`${commandText(path)} takes the token as a flag`, "write --token TOKEN");
  const taken = args.length === 0 ? "no argument" : args.map((argument) => argument.name.toUpperCase()).join(" ");
  throw usage(`${commandText(path)} takes ${taken}: what is ${JSON.stringify(surplus)} for?`, seeHelp(path));
}

function appendValues(values: Map<string, FlagValue>, name: string, added: readonly string[]): void {
  const earlier = (values.get(name) ?? []) as readonly string[];
  values.set(name, [...earlier, ...added]);
}

/** A getter that is asked for a name which the command does not declare throws a plain Error: that is a defect, not a usage error. */
function makeInvocation(command: CommandSpec, values: ReadonlyMap<string, FlagValue>, args: Record<string, string>): Invocation {
  const output = (values.get("output") ?? "table") as OutputFormat;
  if (!command.outputs.includes(output))
    throw usage(`${commandText(command.path)} has no output ${output}`, `it has: ${command.outputs.join(", ")}`);
  const declared = [...command.flags, ...globalFlags, yes, ...command.args.filter(({ many }) => many === true)];
  const valueOf = (name: string): FlagValue | undefined => {
    const flag = declared.find((each) => each.name === name);
    if (flag === undefined) throw new Error(`${command.path.join(" ")} declares no flag ${name}`);
    return values.get(flag.name);
  };
  return {
    command,
    output,
    args,
    text: (name) => valueOf(name) as string | undefined,
    texts: (name) => (valueOf(name) ?? []) as readonly string[],
    integer: (name) => valueOf(name) as number | undefined,
    duration: (name) => valueOf(name) as number | undefined,
    switched: (name) => valueOf(name) === true,
    arg: (name) => {
      const given = args[name];
      if (given === undefined) throw new Error(`${command.path.join(" ")} declares no required argument ${name}`);
      return given;
    },
  };
}

const startsWith = (path: Path, start: Path): boolean => start.every((word, index) => path[index] === word);
const samePath = (a: Path, b: Path): boolean => a.length === b.length && startsWith(a, b);
const commandText = (path: Path): string => ["aether", ...path].join(" ");
const seeHelp = (path: Path): string => `see: ${commandText(path)} --help`;
const flagSyntax = ({ name, placeholder = "VALUE" }: Flag): string => `--${name} ${placeholder}`;
