/** Whether an instance must stay off a spot machine, because its volumes or those of its group would begin there. */
import type { World } from "../../kernel/world.ts";
import type { Group } from "../../storage/claim/volume-group.ts";
import type { Candidate } from "../../workloads/placement/eligibility.ts";
import { barOfSpot } from "../../workloads/placement/spot.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { isReader, volumeIdOf } from "../../workloads/spec/storage.ts";
import { asBorn } from "../../storage/claim/new-volume.ts";

export function isSpotBarred(world: World, node: Candidate, workload: string, spec: WorkloadSpec, group?: Group): boolean {
  const users = group?.members ?? [{ id: workload, spec }];
  return users.some((user) => {
    const written = user.spec.template.volumes.filter((entry) => !isReader(entry));
    const entries = written.map((entry) => asBorn(world, user.spec, volumeIdOf(user.id, "0", entry), entry));
    return barOfSpot(node.spotVendor, user.spec.constraints, entries) !== null;
  });
}
