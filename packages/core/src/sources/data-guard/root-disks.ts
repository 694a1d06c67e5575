/** The root disks that a change deletes although they are no volumes. Such a disk belongs to its workload, and so ends with that. */
import type { World } from "../../kernel/world.ts";
import { describeRootDisk } from "../../storage/consent/root-disk.ts";
import type { VolumeAtStake } from "../../cluster/consent/shapes.ts";
import { listLastingRootDisks, takesRootDisk } from "../../workloads/placement/own-files.ts";
import { templateAt, wantsInstance, workloads } from "../../workloads/workload/state.ts";
import { services } from "../../delivery/application/state.ts";
import { claimOf } from "./claims.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { takesWhileRunning } from "../../scheduling/plan/machine-changes.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { hasUnkeptRootDisk } from "../../workloads/placement/unkept-root-disk.ts";
import { volumes } from "../../storage/volume/state.ts";
import { volumeIdOf } from "../../workloads/spec/storage.ts";

/** `name` is that of a workload or service. */
export function findDeletedRootDisks(before: World, after: World, name: string): readonly VolumeAtStake[] {
  const isService = before.get(services, name) !== undefined;
  const workload = isService ? claimOf(before, name)?.workload : name;
  // A release counts through its service, when the person is asked. Its own purge follows from that.
  if (workload === undefined || (!isService && before.get(workloads, name)?.row.spec.service !== undefined)) return [];
  const disks = listLastingRootDisks(before, workload);
  const lost = disks.filter(
    (placement) =>
      losesRootDisks(after, name, workload, isService) ||
      (hasUsedRootVolume(after, name, placement) && !hasUsedRootVolume(before, name, placement)) ||
      (hasUnkeptRootDisk(before, placement.row) && endsPlacement(before, after, name, placement)),
  );
  return lost.map((placement) => describeRootDisk(before, placement));
}

/** Only a new volume at "/" begins as a copy of the root disk. */
function hasUsedRootVolume(world: World, name: string, { row }: Placement): boolean {
  const root = claimOf(world, name)?.spec.template.volumes.find(({ path }) => path === "/");
  return root !== undefined && world.get(volumes, volumeIdOf(row.workload, row.slot, root))?.row.used === true;
}

/** Whether the change stops or replaces the placement, although its machine is not given up. */
function endsPlacement(before: World, after: World, name: string, placement: Placement): boolean {
  const { row } = placement;
  const workload = before.get(workloads, row.workload);
  const old = claimOf(before, name);
  const next = claimOf(after, name);
  if (workload === undefined || old === undefined || next?.spec.rootDisk === "temporary") return false;
  if (next === undefined) return true;
  const wanted = after.get(workloads, row.workload)?.row;
  if (wantsInstance(workload.row, row.slot) && wanted !== undefined && !wantsInstance(wanted, row.slot)) return true;
  if (next.spec.type !== "daemon" && next.instances < old.instances && Number(row.slot) >= next.instances) return true;
  const { template } = next.spec;
  const isKnown = [old.spec.template, templateAt(workload.row, row.revision)].some((each) => isSameJson(each, template));
  return !isKnown && !takesWhileRunning(before, workload, placement, template);
}

function losesRootDisks(after: World, name: string, workload: string, isService: boolean): boolean {
  const next = claimOf(after, name);
  if (next === undefined) return isService || after.get(workloads, name)?.row.wanted === "purged";
  if (next.spec.rootDisk === "temporary") return false;
  return next.workload !== workload || !takesRootDisk(next.spec);
}
