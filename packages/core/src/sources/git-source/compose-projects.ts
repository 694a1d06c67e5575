/**
 * What a commit's Compose projects wait for. An override file that the source has not read before may give a running database an empty
 * volume, or be meant for development. No path of the source names it, so a person approves its first effect. A person also
 * approves when the same file gives other routes or settings than those that run, as they may after an upgrade.
 */
import { supports } from "../../cluster/cluster/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import type { Planned } from "../apply/plan.ts";
import type { ComposeProject } from "./commands.ts";
import { GitFilesMerged } from "./events.ts";
import type { GitSource } from "./state.ts";

export function findProjectReasons(
  { row }: GitSource,
  projects: readonly ComposeProject[],
  { changes }: Planned["plan"],
): readonly string[] {
  return projects.flatMap(({ application, mergedFiles, emptyStarts, sensitiveChanges }) => {
    const change = changes.find(({ kind, name }) => kind === "application" && name === application);
    if (change === undefined || isSameJson(change.before, change.after)) return [];
    const newFiles = change.action === "add" ? [] : mergedFiles.filter((file) => row.mergedFiles?.includes(file) !== true);
    return [
      ...newFiles.map((file) => `it changes ${application} with ${file}, which the source has not read before`),
      ...emptyStarts,
      ...sensitiveChanges,
    ];
  });
}

/** `held`: the objects that the commit leaves as they are, as KIND/NAME. A new file of theirs has had no effect yet. */
export function recordMergedFiles(
  world: World,
  { id, row: { mergedFiles: known = [] } }: GitSource,
  projects: readonly ComposeProject[],
  held: Pick<ReadonlySet<string>, "has">,
): readonly DomainEvent[] {
  const files = projects.flatMap(({ application, mergedFiles }) =>
    mergedFiles.filter((file) => known.includes(file) || !held.has(`application/${application}`)),
  );
  return isSameJson(files, known) || !supports(world, "mergedComposeFiles") ? [] : [GitFilesMerged.of(id, { files })];
}
