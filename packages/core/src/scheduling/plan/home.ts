/** The node of an instance that `stay`s: docs/internals/workloads/workloads.md. */
import { fences, isProven } from "../../fencing/fence/state.ts";
import type { World } from "../../kernel/world.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { findCandidate, ineligibility, placementPresence } from "../../workloads/placement/eligibility.ts";

/** The placement that fixes the home node: the newest that was not refused. `placements` are newest first. clean-up.ts keeps its row. */
export const homePlacement = ({ template }: WorkloadSpec, placements: readonly Placement[]): Placement | undefined =>
  template.stay === true ? placements.find(({ row }) => row.ended !== "refused") : undefined;

/** Undefined when any node may take it: it has never run, or an operator has given its node up or named others. */
export function findHomeNode(world: World, spec: WorkloadSpec, placements: readonly Placement[]): string | undefined {
  const row = homePlacement(spec, placements)?.row;
  const { nodes } = spec.constraints;
  if (row === undefined || row.ended === "fenced" || (nodes.length > 0 && !nodes.includes(row.node))) return undefined;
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
export const isProvenFor = (world: World, node: string, incarnation: number, needsNoLease: true | undefined): boolean =>
  isProven(world, node, incarnation) && (needsNoLease !== true || world.get(fences, node)?.row.proof?.by !== "lease");
