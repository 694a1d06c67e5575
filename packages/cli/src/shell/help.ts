/** Help, examples first. */
import { globalFlags, type CommandSpec, type Flag, type Group } from "./command.ts";
import { nextWords } from "./parse.ts";

const opening = "Aether runs applications on fleets of machines, from one replicated event log.";
const firstSteps = [
  ["aether cluster bootstrap", "make a cluster on this computer"],
  ["aether init", "write a small application"],
  ["aether deploy", "release it; prints its URL"],
  ["aether logs hello", "read its output"],
  ["aether dashboard", "see it all in a browser"],
] as const;

/** The headings of `aether --help`, each with its commands. What has none stands under "Other". */
const topics: Readonly<Record<string, string>> = {
  "Start here": "run deploy logs dashboard init",
  Applications: "apps workload top exec shell cp scale scaling rollback secret volume artifact",
  Traffic: "routes entrance tls service",
  "Clusters and nodes": "cluster node agent host cloud backup apply export settings pool auction rebalance fence reboot",
  Monitoring: "health alerts events history audit thresholds otlp",
  "People and access": "context login logout operator oidc tenant",
  "Bare metal": "machine enrollment class profile disk-policy network image chassis lab inventory",
};

/** Help for a command, a group or, with an empty path, for `aether` itself. */
export function renderHelp(path: readonly string[], commands: readonly CommandSpec[], groups: readonly Group[]): string {
  const command = commands.find((candidate) => candidate.path.join(" ") === path.join(" "));
  return command === undefined ? groupHelp(path, commands, groups) : commandHelp(command, entriesBelow(path, commands, groups));
}

type Entries = readonly (readonly [string, string])[];

/** The words that may follow a path, with what they do. */
function entriesBelow(path: readonly string[], commands: readonly CommandSpec[], groups: readonly Group[]): Entries {
  return nextWords(path, commands, groups).map((word) => {
    const full = [...path, word].join(" ");
    const known = [...groups, ...commands].find((candidate) => candidate.path.join(" ") === full);
    return [word, known?.summary ?? ""] as const;
  });
}

/** `below`: commands under it, where it is a group as well. */
function commandHelp(command: CommandSpec, below: Entries): string {
  const words = ["aether", ...command.path, ...command.args.map(usageOfArgument), ...command.flags.map(usageOfFlag)];
  const outputs = globalFlags.map((flag) => (flag.name === "output" ? { ...flag, about: command.outputs.join(" or ") } : flag));
  return [
    `${command.summary}.\n`,
    section(
      "Examples",
      command.examples.map((example) => [example.line, example.about] as const),
    ),
    `Usage\n  ${words.join(" ")}\n`,
    ...(command.about === undefined ? [] : [`${command.about}\n`]),
    section(
      "Arguments",
      command.args.map((argument) => [argument.name.toUpperCase(), argument.about] as const),
    ),
    section(
      "Flags",
      command.flags.map((flag) => [titleOfFlag(flag), flag.about] as const),
    ),
    section("Commands", below),
    section(
      "For every command",
      outputs.map((flag) => [titleOfFlag(flag), flag.about] as const),
    ),
  ]
    .filter((part) => part !== "")
    .join("\n");
}

function groupHelp(path: readonly string[], commands: readonly CommandSpec[], groups: readonly Group[]): string {
  const group = groups.find((candidate) => candidate.path.join(" ") === path.join(" "));
  const below = commands.filter((command) => command.hidden !== true && path.every((word, at) => command.path[at] === word));
  const examples =
    path.length === 0 ? firstSteps : below.flatMap((c) => c.examples.slice(0, 1)).map((e) => [e.line, e.about] as const);
  const prefix = ["aether", ...path].join(" ");
  const entries = entriesBelow(path, commands, groups);
  return [
    `${group === undefined ? opening : `${group.summary}.`}\n`,
    section("Examples", examples),
    ...(path.length === 0 ? byTopic(entries) : [section("Commands", entries)]),
    section(
      "For every command",
      globalFlags.map((flag) => [titleOfFlag(flag), flag.about] as const),
    ),
    `More: ${prefix} COMMAND --help\n`,
  ]
    .filter((part) => part !== "")
    .join("\n");
}

function byTopic(entries: Entries): readonly string[] {
  const room = Math.max(...entries.map(([word]) => word.length));
  const rowsOf = (words: readonly string[]): Entries =>
    words.flatMap((word) => entries.filter(([own]) => own === word)).map(([word, summary]) => [word.padEnd(room), summary]);
  const placed = Object.values(topics).join(" ").split(" ");
  return [
    ...Object.entries(topics).map(([title, words]) => section(title, rowsOf(words.split(" ")))),
    section("Other", rowsOf(entries.map(([word]) => word).filter((word) => !placed.includes(word)))),
  ];
}

function section(title: string, rows: readonly (readonly [string, string])[]): string {
  if (rows.length === 0) return "";
  const room = Math.max(...rows.map(([left]) => left.length));
  return `${title}\n${rows.map(([left, right]) => `${`  ${left.padEnd(room)}   ${right}`.trimEnd()}\n`).join("")}`;
}

const usageOfArgument = (argument: { readonly name: string; readonly optional?: boolean }): string =>
  argument.optional === true ? `[${argument.name.toUpperCase()}]` : argument.name.toUpperCase();

function usageOfFlag(flag: Flag): string {
  const text = flag.kind === "switch" ? `--${flag.name}` : `--${flag.name} ${flag.placeholder ?? "VALUE"}`;
  return flag.required === true ? text : `[${text}]`;
}

const titleOfFlag = (flag: Flag): string =>
  `${flag.short === undefined ? "    " : `-${flag.short}, `}--${flag.name}${flag.kind === "switch" ? "" : ` ${flag.placeholder ?? "VALUE"}`}`;
