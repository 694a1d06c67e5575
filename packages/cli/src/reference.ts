/** Generates the pages of docs/reference/cli/ from the command table. */
import { formatArgument, globalFlags, type Argument, type CommandSpec, type Flag, type Group } from "./base/terminal/command.ts";
import { listHeadings } from "./base/terminal/headings.ts";
import { findByPath } from "./base/terminal/parse.ts";

/** The exit codes and, below, the environment variables. The man page lists the same. */
export const exitMeanings = [
  ["0", "done"],
  ["1", "failed"],
  ["2", "wrong usage"],
  ["3", "not found"],
  ["4", "refused by the cluster, or not confirmed"],
  ["5", "timed out, no quorum, or no member answers"],
  ["6", "`aether diff` has found differences"],
  ["130", "interrupted"],
] as const;
export const variables = [
  ["AETHER_HOME", "where contexts and clusters are kept (`~/.aether`)"],
  ["AETHER_OPERATOR", "your name in a cluster that you bootstrap or recover; by default your login name"],
  ["AETHER_CONTEXT", "the context to use; `--context` overrides it"],
  ["NO_COLOR", "plain text"],
] as const;

const intro = `# The command \`aether\`

Made from the command table by \`AETHER_WRITE_DOCS=1 npm test -- --project unit packages/cli/src/reference.test.ts\`; do not edit.

Data goes to stdout, messages and progress to stderr. A command that changes something waits until the change is complete,
unless its help says otherwise. For example, [a deployment](deploy.md) in steps returns when its first step has traffic.
Defaults are in parentheses.
`;

const conventions = `## Grammar

A command is a singular noun and a verb: \`list\` shows many, \`show\` one, \`set\` creates or changes, \`remove\` takes away, \`start\` and
\`cancel\` begin and end a long operation. A file to submit is an argument. \`--reason\` records why, \`--dry-run\` changes nothing,
\`--limit\` says how many, \`--since\` from when, \`--detach\` does not wait, and \`--yes\` does not ask.
Every command accepts \`--yes\` and \`-y\`, also one that has no question.

A few everyday commands have a form outside this grammar: \`deploy status\`, \`deploy promote\`, \`deploy rollback\`, \`deploy complete\`,
\`rollback\`, \`scale\`, \`alerts\`, \`thresholds set\` and \`backup trigger\`.

## Exit codes and environment

| exit code | means |
|---|---|
${exitMeanings.map(([code, meaning]) => `| ${code} | ${meaning} |`).join("\n")}

| environment | means |
|---|---|
${variables.map(([name, meaning]) => `| \`${name}\` | ${meaning} |`).join("\n")}
`;

/** An argument or a flag, as an item of a list. */
interface Option {
  /** `NAME`, or `--timeout`. */
  readonly name: string;
  readonly item: string;
}

/** A flag that so many commands explain in the same words stands in the index. */
const indexUsesMin = 5;

/** Every page of the folder, by its file's name: the index, and one for each top-level word. */
export function renderReferencePages(commands: readonly CommandSpec[], groups: readonly Group[]): ReadonlyMap<string, string> {
  const words = listHeadings(commands, groups).flatMap(([, own]) => own);
  const listed = commands.filter(({ hidden }) => hidden !== true);
  const allFlags = listed.flatMap(({ flags }) => flags.map(describeFlag));
  const inIndex = findShared(allFlags, indexUsesMin);
  return new Map([
    ["README.md", renderIndex(commands, groups, inIndex)],
    ...words.map((word) => [`${word}.md`, renderWord(word, listed, groups, inIndex)] as const),
  ]);
}

/** For each name, its most frequent explanation. A name has only one, so that a command can refer to it by the name. */
function findShared(options: readonly Option[], usesMin: number): readonly Option[] {
  const byFrequency = [...Map.groupBy(options, (option) => option.item).values()].toSorted((a, b) => b.length - a.length);
  const frequent = byFrequency.filter((uses) => uses.length >= usesMin).map((uses) => uses[0]!);
  const firsts = frequent.filter((option) => option === frequent.find(({ name }) => name === option.name));
  return firsts.toSorted((a, b) => a.name.localeCompare(b.name, "en"));
}

const isAmong = (options: readonly Option[], option: Option): boolean => options.some((each) => each.item === option.item);

function renderIndex(commands: readonly CommandSpec[], groups: readonly Group[], inIndex: readonly Option[]): string {
  const parts = listHeadings(commands, groups).map(([title, words]) => {
    const rows = words.map((word) => row([`[${word}](${word}.md)`, findByPath([word], [...groups, ...commands])?.summary ?? ""]));
    return `## ${title}\n\n${row(["command", "for"])}|---|---|\n${rows.join("")}`;
  });
  return [
    intro,
    ...parts,
    `## Flags of every command\n\n${renderOptions(globalFlags.map(describeFlag))}`,
    `## Common flags\n\nA command names those that it takes.\n\n${renderOptions(inIndex)}`,
    conventions,
  ].join("\n");
}

/** The page of one top-level word, such as `cluster`, with every command below it. */
function renderWord(word: string, listed: readonly CommandSpec[], groups: readonly Group[], inIndex: readonly Option[]): string {
  const summary = findByPath([word], groups)?.summary;
  const commands = listed.filter(({ path }) => path[0] === word);
  const options = commands.flatMap(({ flags }) => flags.map(describeFlag)).filter((option) => !isAmong(inIndex, option));
  const onPage = findShared(options, 2);
  return [
    `# aether ${word}\n`,
    `${summary === undefined ? "" : `${summary}. `}Generated; the [index](README.md) has the exit codes.\n`,
    ...commands.map((command) => renderCommand(command, inIndex, onPage)),
    ...(onPage.length === 0 ? [] : [`## Shared flags\n\n${renderOptions(onPage)}`]),
  ].join("\n");
}

function renderCommand(command: CommandSpec, inIndex: readonly Option[], onPage: readonly Option[]): string {
  const examples = command.examples.map(({ line, about }) => (about === "" ? line : `${line}   # ${about}`));
  const usage = ["aether", ...command.path, ...command.args.map(formatArgument)].join(" ");
  const options = command.flags.map(describeFlag);
  const ownFlags = options.filter((option) => !isAmong([...inIndex, ...onPage], option));
  const own = [...command.args.map(describeArgument), ...ownFlags];
  const referTo = (link: string, shared: readonly Option[]): readonly string[] => {
    const names = options.filter((option) => isAmong(shared, option)).map(({ name }) => `\`${name}\``);
    return names.length === 0 ? [] : [`${link}: ${names.join(", ")}.\n`];
  };
  return [
    `## ${usage}\n`,
    `${command.summary}.${command.about === undefined ? "" : ` ${command.about.replaceAll("\n", " ")}`}\n`,
    ...(examples.every((example) => example === usage) ? [] : [`\`\`\`sh\n${examples.join("\n")}\n\`\`\`\n`]),
    ...(own.length === 0 ? [] : [renderOptions(own)]),
    ...referTo("[Shared flags](#shared-flags)", onPage),
    ...referTo("[Common flags](README.md#common-flags)", inIndex),
  ].join("\n");
}

const row = (cells: readonly string[]): string => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |\n`;

const renderOptions = (options: readonly Option[]): string => options.map(({ item }) => `- ${item}\n`).join("");

const describeArgument = ({ name, about }: Argument): Option => ({
  name: name.toUpperCase(),
  item: `\`${name.toUpperCase()}\`: ${about}`,
});

function describeFlag(flag: Flag): Option {
  const name = `--${flag.name}`;
  const short = flag.short === undefined ? "" : `\`-${flag.short}\`, `;
  const value = flag.kind === "switch" ? "" : ` ${flag.placeholder ?? "VALUE"}`;
  const required = flag.required === true ? " (required)" : "";
  return { name, item: `${short}\`${name}${value}\`: ${flag.about}${required}` };
}
