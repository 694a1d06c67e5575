/** The node of an instance that `stay`s, or keeps its data in a folder of the node: docs/internals/workloads.md. */
import { fences, isProven } from "../../fencing/fence/state.ts";
import type { World } from "../../kernel/world.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { findCandidate, ineligibility, placementPresence } from "../../workloads/placement/eligibility.ts";
import { hasHomeNode } from "../../workloads/spec/node-folders.ts";

/** The placement that fixes the home node: the newest that was not refused. `placements` are newest first. clean-up.ts keeps its row. */
export const homePlacement = (spec: WorkloadSpec, placements: readonly Placement[]): Placement | undefined =>
  hasHomeNode(spec) ? placements.find(({ row }) => row.ended !== "refused") : undefined;

/** Undefined when any node may take it: it has never run, or an operator has given its node up or named others. */
export function findHomeNode(world: World, spec: WorkloadSpec, placements: readonly Placement[]): string | undefined {
  const row = homePlacement(spec, placements)?.row;
  const { nodes } = spec.constraints;
  // Only the wipe of its host fences a placement that stays. Any other fence leaves the node's folders as they are.
  const isWiped = row?.ended === "fenced" && spec.template.stay === true;
  if (row === undefined || isWiped || (nodes.length > 0 && !nodes.includes(row.node))) return undefined;
  return findCandidate(world, row.node) === undefined && placementPresence(world, row) === "gone" ? undefined : row.node;
}

/**
 * The node on trial that an instance has left for a drain without finding another. The trial waits for its exclusive instances, and
 * takes only those that are bound to it.
 */
export function findTrialNode(world: World, spec: WorkloadSpec, [last]: readonly Placement[]): string | undefined {
  if (last === undefined || last.row.exclusive !== true || spec.type !== "service") return undefined;
  const node = findCandidate(world, last.row.node);
  return node?.isOnTrial === true && ineligibility(node, spec.constraints) === null ? node.name : undefined;
}

/** Whether the node's fence proves that an instance has ended. The end of a lease proves nothing of an instance that needs no lease. */
export const isProvenFor = (
  world: World,
  node: string,
  incarnation: number,
  { needsNoLease }: { readonly needsNoLease: true | undefined },
): boolean => isProven(world, node, incarnation) && (needsNoLease !== true || world.get(fences, node)?.row.proof?.by !== "lease");
