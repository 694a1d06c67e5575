/** Generates the pages of docs/reference/cli/ from the command table. */
import { formatArgument, globalFlags, type CommandSpec, type Flag, type Group } from "./base/terminal/command.ts";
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

/** Every page of the folder, by its file's name: the index, and one for each top-level word. */
export function renderReferencePages(commands: readonly CommandSpec[], groups: readonly Group[]): ReadonlyMap<string, string> {
  const words = listHeadings(commands, groups).flatMap(([, own]) => own);
  return new Map([
    ["README.md", renderReference(commands, groups)],
    ...words.map((word) => [`${word}.md`, renderWord(word, commands, groups)] as const),
  ]);
}

/** The index. */
export function renderReference(commands: readonly CommandSpec[], groups: readonly Group[]): string {
  const parts = listHeadings(commands, groups).map(([title, words]) => {
    const rows = words.map((word) => row([`[${word}](${word}.md)`, findByPath([word], [...groups, ...commands])?.summary ?? ""]));
    return `## ${title}\n\n${row(["command", "for"])}|---|---|\n${rows.join("")}`;
  });
  return [intro, ...parts, `## Flags of every command\n\n${flagTable(globalFlags)}`, conventions].join("\n");
}

/** The page of one top-level word, such as `cluster`, with every command below it. */
function renderWord(word: string, commands: readonly CommandSpec[], groups: readonly Group[]): string {
  const summary = findByPath([word], groups)?.summary;
  const parts = commands.filter(({ path, hidden }) => hidden !== true && path[0] === word).map(renderCommand);
  const lead = `${summary === undefined ? "" : `${summary}. `}Generated; the [index](README.md) has the exit codes and the common flags.`;
  return [`# aether ${word}\n\n${lead}\n`, ...parts].join("\n");
}

function renderCommand(command: CommandSpec): string {
  const examples = command.examples.map(({ line, about }) => (about === "" ? line : `${line}   # ${about}`));
  const { flags } = command;
  return [
    `## aether ${[...command.path, ...command.args.map(formatArgument)].join(" ")}\n`,
    `${command.summary}.${command.about === undefined ? "" : ` ${command.about.replaceAll("\n", " ")}`}\n`,
    `\`\`\`sh\n${examples.join("\n")}\n\`\`\`\n`,
    ...(command.args.length === 0 ? [] : [argumentTable(command)]),
    ...(flags.length === 0 ? [] : [flagTable(flags)]),
  ].join("\n");
}

const row = (cells: readonly string[]): string => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |\n`;

const argumentTable = (command: CommandSpec): string =>
  `${row(["argument", "means"])}|---|---|\n${command.args.map(({ name, about }) => row([name.toUpperCase(), about])).join("")}`;

function flagTable(flags: readonly Flag[]): string {
  const lines = flags.map((flag) => {
    const value = flag.kind === "switch" ? "" : ` ${flag.placeholder ?? "VALUE"}`;
    const names = [...(flag.short === undefined ? [] : [`-${flag.short}`]), `--${flag.name}`].map(
      (name) => `\`${name}${value}\``,
    );
    return row([names.join(", "), flag.about + (flag.required === true ? " (required)" : "")]);
  });
  return `${row(["flag", "means"])}|---|---|\n${lines.join("")}`;
}
