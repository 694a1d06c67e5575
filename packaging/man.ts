/** Manual pages in roff: of aether from its command table, of aetherd from its help. */
import { commands, groups } from "../packages/cli/src/commands.ts";
import { exitMeanings, variables } from "../packages/cli/src/reference.ts";
import { formatArgument, globalFlags, type CommandSpec, type Flag } from "../packages/cli/src/base/terminal/command.ts";
import { listHeadings } from "../packages/cli/src/base/terminal/headings.ts";

/** aether(1). */
export function commandPage(version: string): string {
  const shown = commands.filter((command) => command.hidden !== true);
  const grouped = listHeadings(commands, groups).flatMap(([title, words]) => [
    `.SS ${text(title)}`,
    ...words.flatMap((word) => shown.filter(({ path }) => path[0] === word)).flatMap(commandPart),
  ]);
  return lines([
    `.TH AETHER 1 "" "aether ${version}" "User Commands"`,
    ".SH NAME",
    "aether \\- make, see, change and end clusters of machines",
    ".SH SYNOPSIS",
    ".B aether",
    "\\fICOMMAND\\fR [\\fIARGUMENT\\fR...] [\\fIFLAG\\fR...]",
    ".SH DESCRIPTION",
    "Aether is a control plane for fleets of machines. Data goes to standard output, messages and progress to standard error.",
    "A command that changes something follows it to the end.",
    ".SH COMMANDS",
    ...grouped,
    ".SH FLAGS OF EVERY COMMAND",
    ...globalFlags.flatMap(flagPart),
    ".SH EXIT STATUS",
    ...exitMeanings.flatMap(([code, meaning]) => item(code, meaning)),
    ".SH ENVIRONMENT",
    ...variables.flatMap(([name, meaning]) => item(name, meaning)),
    ".SH SEE ALSO",
    ".BR aetherd (8)",
  ]);
}

/** aetherd(8). `help`: what `aetherd --help` prints: a line, then parts with a heading or with one word before a colon. */
export function daemonPage(version: string, help: string): string {
  const [first = "", ...parts] = help.trimEnd().split("\n\n");
  const sections = parts.flatMap((part) => {
    const [heading = "", ...rest] = part.split("\n");
    if (heading.endsWith(":")) return [`.SH ${heading.slice(0, -1).toUpperCase()}`, ".nf", ...rest.map(text), ".fi"];
    return part.split("\n").flatMap((line) => {
      const [title = "", ...words] = line.split(": ");
      return [`.SH ${title.toUpperCase()}`, text(words.join(": "))];
    });
  });
  return lines([
    `.TH AETHERD 8 "" "aether ${version}" "System Administration"`,
    ".SH NAME",
    text(first).replace(": ", " \\- "),
    ".SH SYNOPSIS",
    ".B aetherd",
    "[\\fIOPTION\\fR]",
    ...sections,
    ".SH FILES",
    ...item("/var/lib/aether/node.json", "the configuration of the service aetherd, which is not started without it"),
    ...item("/var/lib/aether", "the service's folder: for dataDir, and for certificate and key, which the daemon renews"),
    ".SH SEE ALSO",
    ".BR aether (1)",
  ]);
}

function commandPart(command: CommandSpec): readonly string[] {
  const usage = [...command.args.map(formatArgument), ...command.flags.filter((flag) => flag.required === true).map(titleOf)];
  return [
    ".TP",
    `\\fBaether ${text(command.path.join(" "))}\\fR ${text(usage.join(" "))}`.trimEnd(),
    text(`${command.summary}.`),
    ...(command.about === undefined ? [] : command.about.split("\n").map(text)),
    ".RS",
    ...command.args.flatMap((argument) => item(argument.name.toUpperCase(), argument.about)),
    ...command.flags.flatMap(flagPart),
    ...(command.examples.length === 0 ? [] : [".PP", ".nf"]),
    ...command.examples.map(({ line, about }) => text(about === "" ? line : `${line}   # ${about}`)),
    ...(command.examples.length === 0 ? [] : [".fi"]),
    ".RE",
  ];
}

const titleOf = (flag: Flag): string => `--${flag.name}${flag.kind === "switch" ? "" : ` ${flag.placeholder ?? "VALUE"}`}`;
const flagPart = (flag: Flag): readonly string[] =>
  item(`${flag.short === undefined ? "" : `-${flag.short}, `}${titleOf(flag)}`, flag.about);
const item = (title: string, about: string): readonly string[] => [
  ".TP",
  `\\fB${text(title)}\\fR`,
  text(about.replaceAll("`", "")),
];
const lines = (all: readonly string[]): string => `${all.join("\n")}\n`;

/** A line of text: no backslash, hyphen or leading dot in it is one of roff's. */
const text = (line: string): string =>
  line
    .replaceAll("\\", "\\e")
    .replaceAll("-", "\\-")
    .replaceAll("`", "")
    .replace(/^(?=[.'])/, "\\&");
