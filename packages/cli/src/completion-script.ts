/**
 * Completion scripts. The tree of commands and flags stands in the script itself, so that completing them starts no process; only
 * names that live in the cluster or in the operator's files are asked for, with the hidden `aether __complete KIND`.
 */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { commands, groups } from "./commands.ts";
import { globalFlags, type CommandSpec, type Completion, type Flag, type Run } from "./base/terminal/command.ts";
import { nextWords } from "./base/terminal/parse.ts";
import { exit, usage } from "./base/terminal/failure.ts";

const bashSource = embed(import.meta.url, "./completion.bash");
const zshSource = embed(import.meta.url, "./completion.zsh");

/** `aether completion SHELL`. */
export const run: Run = (call, shell) => {
  const render = { bash, zsh, fish }[call.arg("shell")];
  if (render === undefined) throw usage(`there are no completions for ${call.arg("shell")}`, "there are for bash, zsh and fish");
  shell.out(render());
  return Promise.resolve(exit.done);
};

const visible = (): readonly CommandSpec[] => commands.filter((command) => command.hidden !== true);
const flagsOf = (command: CommandSpec) => [...command.flags, ...globalFlags];

/** Every place where words may follow: the path so far and the words. */
function branches(): readonly { readonly at: string; readonly words: readonly string[] }[] {
  const paths = [[], ...groups.map((group) => group.path)];
  return paths.map((path) => ({ at: path.join(" "), words: nextWords(path, commands, groups) }));
}

/** Shell code that prints candidates for a value, or nothing for "file", which shells do themselves. */
const candidates = (completion: Completion | undefined, typed = '"$word"'): string => {
  if (completion === undefined || completion === "file") return "";
  return typeof completion === "string" ? `$(aether __complete ${completion} -- ${typed} 2>/dev/null)` : completion.join(" ");
};

const namesOf = (flag: Flag): string => (flag.short === undefined ? `--${flag.name}` : `--${flag.name}|-${flag.short}`);

/** Every flag that takes a value, of any command, each once. */
const valueFlags = (): readonly Flag[] =>
  [
    ...new Map(
      visible()
        .flatMap(flagsOf)
        .map((flag) => [flag.name, flag]),
    ).values(),
  ].filter((flag) => flag.kind !== "switch");

/** Each arm is "PATTERN) COMMANDS ;;". */
const renderCase = (subject: string, arms: readonly string[]): readonly string[] => [`case "${subject}" in`, ...arms, "  esac"];

function offerValue({ completion }: Flag): string {
  const offer = completion === "file" ? `-f` : `-W "${candidates(completion)}"`;
  return `COMPREPLY=($(compgen ${offer} -- "$word")); ${completion === "thing" ? "_aether_no_space_after_slash; " : ""}return ;;`;
}

function bash(): string {
  const groupCases = branches().map(({ at, words }) => `    ${JSON.stringify(at)}) words=${JSON.stringify(words.join(" "))} ;;`);
  const commandCases = visible().map((command) => {
    const flags = flagsOf(command).map((flag) => `--${flag.name}`);
    const verbs = nextWords(command.path, commands, groups);
    const args = [...verbs, ...command.args.map((argument) => candidates(argument.completion))].join(" ");
    const offerFiles = ["_aether_offer_files", ...verbs].join(" ");
    const files = command.args.some(({ completion }) => completion === "file") ? `; ${offerFiles} && return` : "";
    return `    ${JSON.stringify(command.path.join(" "))}) flags="${flags.join(" ")}" words="${args}"${files} ;;`;
  });
  const flagCases = valueFlags().map((flag) => `    ${namesOf(flag)}) ${offerValue(flag)}`);
  // Two commands may have a flag of one name with different values: `--for` is a thing in one, and a time in another.
  const usual = new Map(valueFlags().map((flag) => [flag.name, offerValue(flag)]));
  const commandFlagCases = visible().flatMap(({ path, flags }) =>
    flags
      .filter((flag) => flag.kind !== "switch" && offerValue(flag) !== usual.get(flag.name))
      .map((flag) => `    "${path.join(" ")} --${flag.name}") ${offerValue(flag)}`),
  );
  const commandPaths = visible().map((command) => JSON.stringify(command.path.join(" ")));
  // What stands right below a command that is a group as well: `dashboard session`.
  const nested = visible().flatMap(({ path }) =>
    nextWords(path, commands, groups).map((word) => JSON.stringify([...path, word].join(" "))),
  );
  return fillScript(bashSource, {
    skip_flag_with_value: renderCase("$part", [`      ${valueFlags().map(namesOf).join("|")}) value=1; continue ;;`]),
    take_nested_command: renderCase("$typed $part", [`      ${nested.join("|")}) typed="$typed $part"; continue ;;`]),
    skip_argument: renderCase("$typed", [`      ${commandPaths.join("|")}) continue ;;`]),
    offer_value_of_command: renderCase("$typed $before", commandFlagCases),
    offer_value: renderCase("$before", flagCases),
    list_words_and_flags: renderCase("$typed", [...commandCases, ...groupCases]),
  });
}

function zsh(): string {
  const words = bash()
    .split("\n")
    .slice(1)
    .filter((line) => !line.startsWith("complete "))
    .join("\n")
    .replace("_aether()", "_aether_words()");
  return fillScript(zshSource, { bash_functions: words });
}

const describe = (path: readonly string[]): string =>
  [...groups, ...visible()].find((known) => known.path.join(" ") === path.join(" "))?.summary ?? "";

const fishCandidates = (completion: Completion | undefined): string =>
  candidates(completion, "(commandline -ct)").replace(/^\$/, "");

function fish(): string {
  const lines = ["# aether completion for fish: aether completion fish | source", "complete -c aether -f"];
  for (const { at, words } of branches()) {
    const path = at === "" ? [] : at.split(" ");
    const seen = path.map((word) => `__fish_seen_subcommand_from ${word}`);
    const unseen = `not __fish_seen_subcommand_from ${words.join(" ")}`;
    for (const word of words) {
      lines.push(
        `complete -c aether -n ${quote([...seen, unseen].join("; and "))} -a ${word} -d ${quote(describe([...path, word]))}`,
      );
    }
  }
  for (const command of visible()) {
    const seen = command.path.map((word) => `__fish_seen_subcommand_from ${word}`).join("; and ");
    for (const argument of command.args.filter(({ completion }) => completion !== undefined && completion !== "file")) {
      const words = fishCandidates(argument.completion);
      lines.push(`complete -c aether -n ${quote(seen)} -a ${quote(words)} -d ${quote(argument.about)}`);
    }
    if (command.args.some(({ completion }) => completion === "file")) lines.push(`complete -c aether -n ${quote(seen)} -F`);
    for (const flag of flagsOf(command)) {
      const short = flag.short === undefined ? "" : ` -s ${flag.short}`;
      const words = fishCandidates(flag.completion);
      // In fish, -r -F asks for a file as the value, and -x for a value that is no file.
      const takesValue = flag.completion === "file" ? " -r -F" : ` -x${words === "" ? "" : ` -a ${quote(words)}`}`;
      const takes = flag.kind === "switch" ? "" : takesValue;
      lines.push(`complete -c aether -n ${quote(seen)} -l ${flag.name}${short}${takes} -d ${quote(flag.about)}`);
    }
  }
  return `${lines.join("\n")}\n`;
}

const quote = (text: string): string => `'${text.replaceAll("'", "\\'")}'`;
