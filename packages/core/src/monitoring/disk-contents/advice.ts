/** Joins what a node's member and its agent have measured, and says how each part that is not needed can be freed. */
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { workloadsOfVolume } from "../../workloads/placement/volume-users.ts";
import { isStandalone } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { sumParts, type ContentKind } from "./protocol.ts";
import type { DiskContents, Part } from "./routes.ts";

const advice: ReadonlyMap<string, string> = new Map<ContentKind, string>([
  ["aside", "delete it on the node, if you do not need that data"],
  ["retired", "delete it on the node, once the cluster is healthy"],
  ["removed-logs", "lower [logs] removed_size"],
  ["unused-artifacts", "aether artifact remove ARTIFACT; they become old builds"],
  ["old-builds", "lower [builds] max_size"],
]);

export function combineDisks(world: World, measured: readonly DiskContents[]): readonly DiskContents[] {
  return Array.from(Map.groupBy(measured, ({ device }) => device).values(), (same) => ({
    ...(same[0] as DiskContents),
    parts: sumParts(same.flatMap(({ parts }) => parts)).map((part) => {
      const toFree = findAdvice(world, part);
      return toFree === undefined ? part : { ...part, toFree };
    }),
  }));
}

function findAdvice(world: World, { kind, name }: Part): string | undefined {
  if (name === undefined || world.get(volumes, name) === undefined) return advice.get(kind);
  if (kind === "snapshots") return `see: aether volume snapshot list ${name}`;
  // A standalone volume has its user outside the cluster.
  if (kind !== "volume" || isStandalone(name)) return undefined;
  const users = workloadsOfVolume(world, name).flatMap((id) => world.get(workloads, id)?.row ?? []);
  return users.every(({ wanted }) => wanted === "removed")
    ? `unused; to delete its data: aether volume remove ${name}`
    : undefined;
}
