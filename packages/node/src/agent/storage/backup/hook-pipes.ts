/**
 * Notices a command that fails inside a hook's pipe, as in `pg_dumpall | gzip`. A pipe ends with the code of its last command, and
 * `pipefail` alone is no remedy: Debian 12's sh lacks it, and a script goes on after a failed pipe. So each earlier command reports its
 * failure on the standard error, and the script otherwise runs as it was written.
 *
 * A script with syntax that cannot be rewritten safely runs under `set -e -o pipefail` instead.
 */
import { basename } from "node:path";

const report = "aether: a command in a pipe exited with code";
/** 141 is SIGPIPE: the reader has had enough, as in `yes | …`. */
const failure = new RegExp(`${report} (?!141\\n)(\\d+)\\n`);
const shells = new Set(["sh", "dash", "ash", "bash"]);
const userSwitchers = new Set(["su", "runuser"]);

/** An expansion with no quoting or nesting inside. */
const expansion = String.raw`\$\([^()'"\\\x60#]*\)|\$\{[^{}'"\\\x60]*\}`;
const quoting = new RegExp(
  String.raw`\\[^]|(?<!\$)'[^']*'|"(?:\\[^]|${expansion}|\$(?![({])|[^"\\\x60$])*"|${expansion}|[<>]&|>\||(?<=^|[\s;&|])#.*`,
  "g",
);
const unknownSyntax = /['"`(){}]|<<|\[\[|\|&|&>|\bcase\s|\b(?:done|fi)\b[^;&|\n]*\|(?!\|)/;
const pipeline = /(?:[^;&|\n]+\|(?!\|)\s*)*[^;&|\n]+/g;
/** The words before a command that are no part of it. */
const lead = /^\s*(?:(?:then|else|do)\s+)*/;
/** The script tests these itself, or their code 1 is an answer. */
const condition = /^(?:if|elif|while|until|!)\s/;
const comparison = /^(?:[ef]?grep|diff|cmp)\s/;
const excuse = /^\|\|\s*(?:true|:)(?![^\s;])/;

/** A quoted script that the hook gives to another shell, as in `su postgres -c 'pg_dumpall | gzip'`. */
const innerScript =
  /(?<=(?:^|[\s/;&|(])(?:(?:ba|da|a)?sh|(?:su|runuser)(?: +[\w/-]+)*) +-[eluxi]*c +)(?:'([^']*)'|"([^"\\`]*)")(?=$|[\s;&|)])/g;

/** $0 is the hook's shell. A system whose sh lacks `pipefail` has bash. */
const strictShell = '"$0" -o pipefail -c : 2>/dev/null && exec "$0" -e -o pipefail "$@"; exec bash --posix -e -o pipefail "$@"';

export function watchPipes(command: readonly string[]): readonly string[] {
  const [program = "", ...words] = command;
  const isShell = shells.has(basename(program));
  if (!isShell && !userSwitchers.has(basename(program))) return command;
  const scriptIndex = command.findIndex((word) => /^-[elux]*c[elux]*$/.test(word)) + 1;
  const script = command[scriptIndex];
  if (scriptIndex === 0 || script === undefined || /pipefail|PIPESTATUS/.test(command.join(" "))) return command;
  // After the name of a script's file, `-c` is that script's own option.
  if (isShell && command.slice(1, scriptIndex).some((word) => !word.startsWith("-"))) return command;
  const withInner = script.replaceAll(innerScript, watchInnerScript);
  const watched = watchScript(withInner, "$?");
  if (watched !== undefined) return command.with(scriptIndex, watched);
  if (isShell) return [program, "-c", strictShell, program, ...words.with(scriptIndex - 1, withInner)];
  return command.with(scriptIndex, strictScript(withInner));
}

/** For the login shell of another user. Where that is a sh without `pipefail`, the hook fails with the shell's own words. */
const strictScript = (script: string): string => `set -e -o pipefail; ${script}`;

/** Within double quotes, the outer shell must leave `$?` to the inner one. */
function watchInnerScript(_found: string, inSingleQuotes: string | undefined, inDoubleQuotes = ""): string {
  if (inSingleQuotes !== undefined) return `'${watchScript(inSingleQuotes, "$?") ?? strictScript(inSingleQuotes)}'`;
  return `"${watchScript(inDoubleQuotes, String.raw`\$?`) ?? strictScript(inDoubleQuotes)}"`;
}

/** Undefined if the script has a pipe, and syntax in which a mistake could change its meaning. The added text has no quotes. */
function watchScript(script: string, exitCode: string): string | undefined {
  const outline = outlineOf(script);
  if (unknownSyntax.test(outline)) return /(?<!\|)\|(?!\|)/.test(outline) ? undefined : script;
  let watched = script;
  for (const { start, end } of [...findWriters(outline)].toReversed())
    watched = `${watched.slice(0, start)}{ ${watched.slice(start, end)} || echo ${report} ${exitCode} >&2; } ${watched.slice(end)}`;
  return watched;
}

/** The exit code that a watched command has reported in this part of the standard error. */
export const findPipeFailure = (printed: string): string | undefined => failure.exec(printed)?.[1];

/** A text of the script's length, in which every operator that is left is one for the shell too. */
const outlineOf = (script: string): string =>
  script.replaceAll(quoting, (found) => (found.startsWith("#") || found === "\\\n" ? " " : "_").repeat(found.length));

/** The places of the commands that write into a pipe. */
function* findWriters(outline: string): Generator<{ readonly start: number; readonly end: number }> {
  for (const { 0: text, index } of outline.matchAll(pipeline)) {
    if (excuse.test(outline.slice(index + text.length))) continue;
    let end = index - 1;
    for (const stage of text.split("|").slice(0, -1)) {
      const words = stage.replace(lead, "");
      end += stage.length + 1;
      if (condition.test(words)) break;
      if (!comparison.test(words)) yield { start: end - words.length, end };
    }
  }
}
