/** What other sources of the same branch find in a commit, for the rule in core/src/sources/git-source/handover.ts. */
import type { Neighbour } from "@aether/core/internal/sources/git-source/commands";
import type { GitSource } from "@aether/core/internal/sources/git-source/state";
import { idOf } from "@aether/core/internal/sources/object/object";
import { FileReader } from "./commit-files.ts";
import type { ProjectPorts } from "./commit-projects.ts";
import type { CommitTree } from "./commit-tree.ts";
import { unlessUnreadable } from "./compare-base.ts";

/** `dropped`: the objects to look for, by KIND/NAME. */
export async function readNeighbours(
  tree: CommitTree,
  sources: readonly GitSource[],
  dropped: ReadonlySet<string>,
  { world, signal }: Pick<ProjectPorts, "world" | "signal">,
): Promise<readonly Neighbour[]> {
  // The names of objects depend on no image.
  const ports = { world, signal, describeImage: async () => undefined };
  const neighbours: Neighbour[] = [];
  for (const { id, row } of sources) {
    const files = await unlessUnreadable(new FileReader(tree, row.spec, ports).readAll());
    const objects = (files?.objects ?? []).map(idOf).filter((object) => dropped.has(object));
    neighbours.push({ source: id, objects, hasFaults: files === undefined || files.faults.length > 0 });
  }
  return neighbours;
}
