/** What the entrances have confirmed. Call these in the rule that relies on them: an earlier read would race with a node's return. */
import { agents } from "../../cluster/agent/state.ts";
import { entrances, liveEntrances } from "../ingress/state.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import type { World } from "../../kernel/world.ts";
import type { RoutingReport } from "./spec.ts";
import { routings, type RoutingRow } from "./state.ts";

/** The live entrances that may still route by a revision before this one. Default: the current one. */
export function entrancesBehind(world: World, id: string, revision?: number): readonly string[] {
  const row = world.get(routings, id)?.row;
  if (row === undefined) return [];
  return liveEntrances(world).filter((node) => (findCurrentReport(world, row, node)?.revision ?? 0) < (revision ?? row.revision));
}

/** True also when no entrance is live. */
export const isConfirmed = (world: World, id: string, revision?: number): boolean =>
  knowsLeases(world) && entrancesBehind(world, id, revision).length === 0;

/** Those of the instances that may be stopped: no entrance sends them new requests, or has a connection to them. */
export function filterDrained(world: World, id: string, instances: readonly string[]): readonly string[] {
  const row = world.get(routings, id)?.row;
  if (row === undefined) return instances;
  if (!isConfirmed(world, id)) return [];
  const inUse = new Set([
    ...row.routing.sides.flatMap((side) => side.instances.map((instance) => instance.id)),
    ...liveEntrances(world).flatMap((node) => findCurrentReport(world, row, node)?.draining ?? []),
  ]);
  return instances.filter((instance) => !inUse.has(instance));
}

/** Until a recovery has settled, the old cluster may still renew the leases of entrances, so nothing counts as confirmed. */
const knowsLeases = (world: World): boolean => world.count(entrances) === 0 || currentGeneration(world)?.settled === true;

/** A receipt counts only if it is of this generation, and of the one boot that can hold the node's lease. */
function findCurrentReport(world: World, { reports }: RoutingRow, node: string): RoutingReport | undefined {
  const report = reports.find(({ entrance }) => entrance === node);
  const agent = world.get(agents, node)?.row;
  if (report === undefined || agent?.handover !== null || agent.report?.stamp.boot !== report.stamp.boot) return undefined;
  return report.stamp.epoch.generation === currentGeneration(world)?.generation ? report.state : undefined;
}
