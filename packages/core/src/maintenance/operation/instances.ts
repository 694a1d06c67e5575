/** The instances that an operation takes down, and waits for: the exclusive ones. A drain replaces the others before it stops them. */
import type { World } from "../../kernel/world.ts";
import { placements, type Placement } from "../../workloads/placement/state.ts";
import { findCandidate, mismatch } from "../../workloads/placement/eligibility.ts";
import { isExclusive, isReady } from "../../workloads/placement/instances.ts";
import { wantsInstance, workloads } from "../../workloads/workload/state.ts";
import { instancesMax } from "./events.ts";

/**
 * "WORKLOAD.SLOT" of those that are ready on the node; with "all", the others too. What is broken already must not hold up an operation,
 * which may be its cure.
 */
export const readyInstancesOn = (world: World, node: string, which: "exclusive" | "all" = "exclusive"): readonly string[] =>
  world
    .by(placements, "node", node)
    .filter((each) => (which === "all" || each.row.exclusive === true) && each.row.workloadType !== "job" && isReady(world, each))
    .slice(0, instancesMax)
    .map(({ row }) => `${row.workload}.${row.slot}`);

/** Those that are still wanted, and ready on no node. */
export const missingAmong = (world: World, instances: readonly string[]): readonly string[] =>
  instances.filter((id) => isWanted(world, id) && !placementsOf(world, id).some((each) => isReady(world, each)));

/** The index `instance` has only the exclusive ones. */
function placementsOf(world: World, instance: string): readonly Placement[] {
  const [name = "", slot] = instance.split(".");
  const spec = world.get(workloads, name)?.row.spec;
  const indexed = world.by(placements, "instance", instance);
  const isIndexed = indexed.length > 0 || spec === undefined || isExclusive(spec);
  return isIndexed ? indexed : world.by(placements, "workload", name).filter(({ row }) => row.slot === slot);
}

function isWanted(world: World, instance: string): boolean {
  const [name = "", slot = ""] = instance.split(".");
  const row = world.get(workloads, name)?.row;
  if (row === undefined || !wantsInstance(row, slot)) return false;
  if (row.spec.type !== "daemon") return Number(slot) < row.spec.replicas;
  const node = findCandidate(world, slot);
  return node !== undefined && mismatch(node, row.spec.constraints) === null;
}
