/** Removes the rows that a workload needs no longer, and at last its own. */
import { agents } from "../../cluster/agent/state.ts";
import { fences, isWiped } from "../../fencing/fence/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import {
  PlacementAbandoned,
  PlacementFenced,
  PlacementFilesReleased,
  PlacementForgotten,
} from "../../workloads/placement/events.ts";
import { endsByFence, keptFilesOf, returnsAtBoot, type Placement } from "../../workloads/placement/state.ts";
import { VolumeDeletionOrdered, VolumeDisowned, VolumeReleased } from "../../storage/volume/events.ts";
import { VmSnapshotForgotten } from "../../storage/vm-snapshot/events.ts";
import { vmSnapshots } from "../../storage/vm-snapshot/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import {
  WorkloadPurged,
  WorkloadPurgeOrdered,
  WorkloadRetained,
  WorkloadRevisionsDropped,
} from "../../workloads/workload/events.ts";
import { keepBackupsOfRenamed } from "../../workloads/names/kept-catalog.ts";
import { placementPresence } from "../../workloads/placement/eligibility.ts";
import { homePlacement, isProvenFor } from "./home.ts";
import type { Instance, Workload } from "../../workloads/placement/instances.ts";
import { isFailoverAllowed, placementFailsOver } from "../../storage/failover/automatic.ts";
import { listFileHolders, listKeptRootDisks } from "../../workloads/placement/own-files.ts";
import { canBeErased } from "../../storage/volume/loss.ts";

/** So many ended placements of each instance are kept, so that their logs can be read. */
const endedKept = 3;

export function cleanUp(
  world: World,
  workload: Workload,
  instances: readonly Instance[],
  now: number,
  keptReleases: readonly Workload[] = [],
): readonly DomainEvent[] {
  const { id, row } = workload;
  const isPurged = row.wanted === "purged";
  const live = instances.flatMap(({ placements }) => placements.filter((each) => each.row.ended === null));
  const events: DomainEvent[] = live.flatMap((each) => planPlacementEnd(world, each) ?? []);
  events.push(...instances.flatMap((instance) => cleanUpEnded(world, workload, instance)));

  const revisions = row.earlier
    .map(({ revision }) => revision)
    .filter((revision) => [...live, ...keptReleases].every((each) => each.row.revision !== revision));
  if (revisions.length > 0) events.push(WorkloadRevisionsDropped.of(id, { revisions }));

  const data = world.by(volumes, "workload", id);
  for (const volume of data) {
    if (volume.row.wanted === "kept" && isPurged && live.length === 0)
      events.push(VolumeDeletionOrdered.of(volume.id, {}), ...keepBackupsOfRenamed(world, volume));
    if (volume.row.wanted !== "deleted") continue;
    if (!canBeErased(world, volume.row)) events.push(VolumeReleased.of(volume.id, {}));
  }
  for (const volume of isPurged && live.length === 0 ? world.by(volumes, "user", id) : [])
    events.push(VolumeDisowned.of(volume.id, {}));
  if (row.purgeAt !== null && row.purgeAt <= now) {
    // A release's root disks were given up by name, when its service got another release or was removed.
    const hasRootDisks = row.spec.service === undefined && listKeptRootDisks(world, id).length > 0;
    events.push((data.length > 0 || hasRootDisks ? WorkloadRetained : WorkloadPurgeOrdered).of(id, {}));
  }
  if (isPurged && live.length === 0 && data.length === 0) {
    const snapshots = world.by(vmSnapshots, "workload", id);
    events.push(...snapshots.map((each) => VmSnapshotForgotten.of(each.id, {})), WorkloadPurged.of(id, {}));
  }
  return events;
}

/** A node deletes the own files of a placement that is forgotten, so those that hold the instance's files stay. */
function cleanUpEnded(world: World, workload: Workload, instance: Instance): readonly DomainEvent[] {
  const { wanted, spec } = workload.row;
  const ended = instance.placements.filter(({ row }) => row.ended !== null);
  const kept = instance.inSpec && wanted !== "purged" ? [...ended.slice(0, endedKept), homePlacement(spec, ended)] : [];
  const holders = ended.length === 0 ? [] : listFileHolders(world, workload, instance);
  return ended.flatMap((placement): DomainEvent | [] => {
    if (holders.includes(placement)) return [];
    if (!kept.includes(placement)) return PlacementForgotten.of(placement.id, {});
    return keptFilesOf(placement.row) === undefined ? [] : PlacementFilesReleased.of(placement.id, {});
  });
}

/** Ends a placement without a receipt, if its node is fenced or given up. Giving up a host does not prove that its singletons have ended. */
function planPlacementEnd(world: World, { id, row }: Placement): DomainEvent | null {
  const isProvenOver = isProvenFor(world, row.node, row.incarnation, { needsNoLease: row.whenCutOff === "run" || row.stay });
  if (endsByFence(row) && isProvenOver) {
    // The end of a lease ends only singletons. The others are given up, and may run until their node hears of that.
    const hasEnded = row.singleton === true || world.get(fences, row.node)?.row.proof?.by !== "lease";
    return (hasEnded ? PlacementFenced : PlacementAbandoned).of(id, {});
  }
  if (isFailoverAllowed(world, row.node, row.incarnation) && placementFailsOver(world, row)) return PlacementAbandoned.of(id, {});
  if (placementPresence(world, row) !== "gone") return null;
  const agent = world.get(agents, row.node)?.row;
  // The provider deletes the machine of a node that has left, so that one never boots again.
  const mayBoot = returnsAtBoot(row) && world.get(fences, row.node)?.row.proof?.by !== "provider";
  const isVacated = agent?.incarnation === row.incarnation && agent.vacated;
  const isOver = isVacated || isWiped(world, row.node, row.incarnation) || (isProvenOver && !mayBoot);
  return isOver || row.singleton !== true || row.workloadType === "daemon" ? PlacementAbandoned.of(id, {}) : null;
}
