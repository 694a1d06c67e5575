/** The root disks that a change deletes although they are no volumes. Such a disk belongs to its workload, and so ends with that. */
import type { World } from "../../kernel/world.ts";
import { describeRootDisk } from "../../storage/consent/root-disk.ts";
import type { VolumeAtStake } from "../../storage/consent/shapes.ts";
import { listKeptRootDisks, takesRootDisk } from "../../workloads/placement/own-files.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { services } from "../../delivery/application/state.ts";
import { claimOf } from "./claims.ts";

/** `name` is that of a workload or service. */
export function findDeletedRootDisks(before: World, after: World, name: string): readonly VolumeAtStake[] {
  const isService = before.get(services, name) !== undefined;
  const workload = isService ? claimOf(before, name)?.workload : name;
  // A release counts through its service, when the person is asked. Its own purge follows from that.
  if (workload === undefined || (!isService && before.get(workloads, name)?.row.spec.service !== undefined)) return [];
  const disks = listKeptRootDisks(before, workload);
  if (disks.length === 0 || !losesRootDisks(after, name, workload, isService)) return [];
  return disks.map((placement) => describeRootDisk(before, placement));
}

function losesRootDisks(after: World, name: string, workload: string, isService: boolean): boolean {
  const next = claimOf(after, name);
  if (next === undefined) return isService || after.get(workloads, name)?.row.wanted === "purged";
  if (next.spec.rootDisk === "temporary") return false;
  return next.workload !== workload || !takesRootDisk(next.spec);
}
