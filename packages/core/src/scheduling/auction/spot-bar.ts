/** Whether an instance must stay off a spot machine, because its volumes or those of its group would begin there. */
import type { World } from "../../kernel/world.ts";
import { migratedEntries } from "../../storage/claim/volume-claims.ts";
import type { Group } from "../../storage/claim/volume-group.ts";
import type { Candidate } from "../../workloads/placement/eligibility.ts";
import { barOfSpot } from "../../workloads/placement/spot.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { isReader } from "../../workloads/spec/storage.ts";

export function isSpotBarred(world: World, node: Candidate, workload: string, spec: WorkloadSpec, group?: Group): boolean {
  if (node.spotVendor === undefined) return false;
  const users = group?.members ?? [{ id: workload, spec }];
  return users.some((user) => {
    const entries = migratedEntries(world, { workload: user.id, slot: "0", spec: user.spec }).filter((entry) => !isReader(entry));
    return barOfSpot(node.spotVendor, user.spec.constraints, entries) !== null;
  });
}
