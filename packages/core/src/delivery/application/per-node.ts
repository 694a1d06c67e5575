/**
 * A service with `per_node` runs a daemon, whose slots are the names of nodes. Its stored total is always 1: the number of its instances
 * follows from the nodes, and so costs no entry when a node comes or goes.
 */
import { agents } from "../../cluster/agent/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { findCandidate, ineligibility, whyNoNewWork } from "../../workloads/placement/eligibility.ts";
import { placements, type PlacementRow } from "../../workloads/placement/state.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { workloadName, type ServiceRelease } from "../release/release.ts";

/** Whether the placement belongs to a side with so many slots. */
export const isWithinSlots = ({ workloadType, slot }: PlacementRow, slots: number): boolean =>
  workloadType === "daemon" || Number(slot) < slots;

/** The nodes on which an instance should be ready. A node that is silent or off duty must not hold up a release, and gets it later. */
export function listExpectedNodes(world: World, service: string, { constraints }: WorkloadSpec): readonly string[] {
  return world.by(agents, "standing", "active").flatMap(({ id }) => {
    const node = findCandidate(world, id);
    if (node === undefined || ineligibility(node, constraints) !== null) return [];
    return whyNoNewWork(node) === null || world.countBy(placements, "instance", `${service}.${id}`) > 0 ? id : [];
  });
}

/** Releases in place have one workload, whose type cannot change. */
export function perNodeChangeRefusal(world: World, service: string, release: ServiceRelease): Rejection | null {
  const present = world.get(workloads, workloadName(service, release))?.row.spec;
  if (present?.service !== service || present.type === release.spec.type) return null;
  return reject(
    "conflict",
    `${fullNameOf(world, service)} is replaced in place, so it cannot change between a number of instances and one on each node`,
    "deploy it as a new service, under another name",
  );
}

/** The total for readers. */
export const countWanted = (world: World, service: string, spec: WorkloadSpec | undefined, total: number): number =>
  spec?.type === "daemon" ? listExpectedNodes(world, service, spec).length : total;
