/** The alerts about nodes, for a map of the fleet. */
import { nodeNouns } from "../../cluster/findings/findings-field.ts";
import { subjectOf } from "../../kernel/alert-id.ts";
import type { Severity } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { firingAlerts, worse, type Alert } from "./state.ts";

export function nodesOfAlert({ id, row }: Pick<Alert, "id" | "row">): readonly string[] {
  if (!nodeNouns.has(row.noun)) return [];
  return row.subjects.length > 0 ? row.subjects : [subjectOf(id)];
}

/** For each node, the worst of its alerts that fire and are not silenced. */
export function severitiesOfNodes(world: World): ReadonlyMap<string, Severity> {
  const worst = new Map<string, Severity>();
  for (const alert of firingAlerts(world))
    for (const node of alert.row.silenced ? [] : nodesOfAlert(alert))
      worst.set(node, worse(worst.get(node) ?? null, alert.row.severity));
  return worst;
}
