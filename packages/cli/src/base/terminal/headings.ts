import type { CommandSpec, Group } from "./command.ts";

const firstSteps = ["init", "deploy", "run", "apply", "logs", "dashboard"];

/** The headings of `aether --help`, of the reference and of the manual page, each with its top-level words: groups first. */
export function listHeadings(
  commands: readonly CommandSpec[],
  groups: readonly Group[],
): (readonly [string, readonly string[]])[] {
  const top = [...groups, ...commands.filter(({ hidden }) => hidden !== true)].filter(({ path }) => path.length === 1);
  const rest = top.filter(({ path }) => !firstSteps.includes(path[0]!));
  const byHeading = Map.groupBy(rest, ({ heading = "Commands" }) => heading);
  return [
    ["First steps", firstSteps],
    ...[...byHeading].map(([heading, own]) => [heading, [...new Set(own.map(({ path }) => path[0]!))]] as const),
  ];
}
