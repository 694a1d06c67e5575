/** What a view says of migrations, and what that means for the node's tasks. */
import type { MigrationView } from "@aether/core/internal/migration/vm/protocol";
import { migrationsInView } from "@aether/core/internal/migration/vm/view-key";
import type { PlacementView } from "@aether/core/internal/workloads/placement/assignment";
import { placementsInView } from "@aether/core/internal/workloads/placement/view-key";
import type { View } from "../../ports.ts";
import type { NodeAssignment } from "../runtime/runtime.ts";

export const migrationsOf = (view: View): ReadonlyMap<string, MigrationView> => new Map(migrationsInView.entries(view));

/**
 * The view for the supervisor. A machine that is on its way here is a placement with `incoming`, until the commit brings the real one.
 * One that is being sent has `isOutgoing`. The `abandoned` placements are to stop.
 */
export function withMigratingPlacements(view: View, node: string, abandoned: ReadonlySet<string>): View {
  const changed = new Map<string, NodeAssignment | PlacementView>();
  for (const [migration, { phase, source, target, assignment, machine }] of migrationsOf(view)) {
    const own = placementsInView.get(view, source.placement);
    if (source.node === node && (phase === "transferring" || phase === "committed") && own?.wanted === "running")
      changed.set(source.placement, { ...own, isOutgoing: true });
    if (target.node === node && phase !== "committed" && !placementsInView.has(view, target.placement))
      changed.set(
        target.placement,
        assignment === null ? { wanted: "ended" } : { ...assignment, incoming: { migration, machine } },
      );
  }
  for (const id of abandoned) {
    const own = placementsInView.get(view, id);
    if (own?.wanted === "running") changed.set(id, { ...own, wanted: "stopped" });
  }
  if (changed.size === 0) return view;
  const things = Object.fromEntries([...changed].map(([id, placement]) => [placementsInView.key(id), placement]));
  return { ...view, things: { ...view.things, ...things } };
}
