/**
 * A deployment of a service with `per_node` does not wait for a node that did not run the service before, and makes no bid for it now.
 * A node that did run it is waited for, because there the release is what does not fit.
 */
import { activeOf } from "../../delivery/deployment/state.ts";
import type { World } from "../../kernel/world.ts";
import { isUnheard } from "../../workloads/auction/reasons.ts";
import { auctions } from "../../workloads/auction/state.ts";
import { placements } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";

/** Such a service is replaced in place, so its id is also that of its workload. */
export function isPassedOver(world: World, service: string, node: string): boolean {
  // The record names no nodes. Each node that bids gets its placement, so those without one are the nodes that it means.
  const reasons = world.get(auctions, service)?.row.reasons ?? [];
  if (reasons.every(isUnheard)) return false;
  const deployment = activeOf(world, service)?.row;
  if (deployment === undefined) return false;
  const hasTakenPart = world
    .by(placements, "instance", `${service}.${node}`)
    .some(({ row }) => row.ended === null || row.since > deployment.requestedAt);
  return !hasTakenPart && !runsOtherRelease(world, service, node);
}

/** A release without `per_node` has a workload of its own. */
const runsOtherRelease = (world: World, service: string, node: string): boolean =>
  world
    .by(placements, "node", node)
    .some(({ row }) => row.ended === null && world.get(workloads, row.workload)?.row.spec.service === service);
