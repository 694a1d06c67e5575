/** What in a view depends on the lease, and whether a lease that came with one view also holds for an older one. */
import { isDeepStrictEqual } from "node:util";
import { entrancesInView } from "@aether/core/internal/delivery/ingress/view-key";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import { placementsInView } from "@aether/core/internal/workloads/placement/view-key";
import { needsLease } from "@aether/core/internal/workloads/spec/lease";
import type { View } from "../ports.ts";
import { assignmentsOf } from "../workloads/tasks/view.ts";
import { emptyView } from "./view.ts";

export const hasLeasedWorkload = (view: View): boolean => assignmentsOf(view).some(({ template }) => needsLease(template));

/** Whether a workload or an entrance of the node ends with its lease, or a virtual address moves. */
export function dependsOnLease(view: View, node: string): boolean {
  // An agent whose stored view was damaged does not know what its node runs.
  if (view === emptyView) return true;
  const entrance = entrancesInView.get(view, node);
  // A lasting entrance serves without a lease. Counting it would halve the time that a busy node has for its restart.
  const hasLeasedEntrance = entrance !== undefined && (entrance.lasting !== true || entrance.virtual !== undefined);
  return hasLeasedEntrance || hasLeasedWorkload(view);
}

/** True if `newer` only adds things, changes placements that are no singletons, or deletes volumes. Any other change may concern the lease. */
export function isSameForLease(older: View, newer: View): boolean {
  if (older.epoch.generation !== newer.epoch.generation || !isDeepStrictEqual(older.refused, newer.refused)) return false;
  const harmless = new Set<string>();
  for (const [id, placement] of placementsInView.entries(older)) {
    const isSingleton = "template" in placement && (placement.template.singleton || needsLease(placement.template));
    if (!isSingleton) harmless.add(placementsInView.key(id));
  }
  for (const [id, { wanted }] of volumesInView.entries(newer)) if (wanted === "deleted") harmless.add(volumesInView.key(id));
  return Object.entries(older.things).every(
    ([thing, state]) => harmless.has(thing) || isDeepStrictEqual(state, newer.things[thing]),
  );
}
