import type { CommandSpec, Group } from "./command.ts";

/** The headings of `aether --help`, of the reference and of the manual page, each with its top-level words: groups first. */
export function listHeadings(
  commands: readonly CommandSpec[],
  groups: readonly Group[],
): (readonly [string, readonly string[]])[] {
  const top = [...groups, ...commands.filter(({ hidden }) => hidden !== true)].filter(({ path }) => path.length === 1);
  const byHeading = Map.groupBy(top, ({ heading = "Commands" }) => heading);
  return Array.from(byHeading, ([heading, own]) => [heading, [...new Set(own.map(({ path }) => path[0]!))]] as const);
}
