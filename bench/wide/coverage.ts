/** Says of each declared command how it is timed, or why it is not. The first that applies counts: a walk, left-out.ts, its being a read. */
import type { CommandSpec } from "@aether/cli/internal/base/terminal/command";
import { commands } from "@aether/cli/internal/commands";
import { timedElsewhere, untimed } from "./left-out.ts";
import { readingLineOf } from "./reads.ts";
import { walks } from "./walks.ts";

export type Coverage =
  | { readonly kind: "walk" | "forgotten" }
  | { readonly kind: "read"; readonly line: string }
  | { readonly kind: "left out"; readonly pattern: string; readonly why: string };

export const leftOut: readonly { readonly pattern: string; readonly why: string }[] = [
  ...Object.entries(timedElsewhere).flatMap(([part, names]) => names.map((pattern) => ({ pattern, why: `timed by ${part}` }))),
  ...Object.entries(untimed).flatMap(([why, lines]) =>
    lines.flatMap((line) => line.split(", ")).map((pattern) => ({ pattern, why })),
  ),
];

/** The command with the longest path that begins the line. */
const commandOf = (line: string): CommandSpec | undefined =>
  commands
    .filter(({ path }) => `${line} `.startsWith(`${path.join(" ")} `))
    .toSorted((a, b) => a.path.length - b.path.length)
    .at(-1);

const walked = new Set([...walks.values()].flat().map(({ line }) => commandOf(line)));

function findCoverage(command: CommandSpec): Coverage {
  if (walked.has(command)) return { kind: "walk" };
  const name = command.path.join(" ");
  const found = leftOut.find(
    ({ pattern }) => pattern === name || (pattern.endsWith("*") && name.startsWith(pattern.slice(0, -1))),
  );
  if (found !== undefined) return { kind: "left out", ...found };
  const line = readingLineOf(command);
  return line === undefined ? { kind: "forgotten" } : { kind: "read", line };
}

/** By the command's name. */
export const coverage: ReadonlyMap<string, Coverage> = new Map(
  commands.filter(({ hidden }) => hidden !== true).map((command) => [command.path.join(" "), findCoverage(command)]),
);
