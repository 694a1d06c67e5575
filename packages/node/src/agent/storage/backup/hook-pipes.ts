/**
 * Notices a command that fails inside a hook's pipe, as in `pg_dumpall | gzip`. A pipe ends with the code of its last command. `pipefail`
 * is no remedy: Debian 12's sh lacks it, and it would change what existing hooks do. So each earlier command reports its failure on the
 * standard error, and the script otherwise runs as it was written.
 */
import { basename } from "node:path";

export interface WatchedHook {
  readonly command: readonly string[];
  /** The script has a pipe, and syntax that is not rewritten because a mistake could change its meaning. */
  readonly hasUnwatchedPipe: boolean;
}

const report = "aether: a command in a pipe exited with code";
/** 141 is SIGPIPE: the reader has had enough, as in `yes | …`. */
const failure = new RegExp(`${report} (?!141\\n)(\\d+)\\n`);
const shells = new Set(["sh", "dash", "ash", "bash"]);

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

export function watchPipes(command: readonly string[]): WatchedHook {
  const [program = "", flags = "", script = ""] = command;
  const isScript = shells.has(basename(program)) && /^-[eux]*c[eux]*$/.test(flags);
  if (!isScript || /pipefail|PIPESTATUS/.test(script)) return { command, hasUnwatchedPipe: false };
  const outline = outlineOf(script);
  if (unknownSyntax.test(outline)) return { command, hasUnwatchedPipe: /(?<!\|)\|(?!\|)/.test(outline) };
  let watched = script;
  for (const { start, end } of [...findWriters(outline)].toReversed())
    watched = `${watched.slice(0, start)}{ ${watched.slice(start, end)} || echo "${report} $?" >&2; } ${watched.slice(end)}`;
  return { command: command.with(2, watched), hasUnwatchedPipe: false };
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
