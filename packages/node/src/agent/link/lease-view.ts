/** Whether a lease that came with one view also holds for an older one. */
import { isDeepStrictEqual } from "node:util";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import { placementsInView } from "@aether/core/internal/workloads/placement/view-key";
import { needsLease } from "@aether/core/internal/workloads/spec/lease";
import type { View } from "../ports.ts";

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
