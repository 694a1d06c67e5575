/**
 * The two ways in which a machine runs on although its workload has a new revision (docs/internals/workloads.md):
 * its node makes the change while the guest runs, or a person has deferred the change to the next restart. A process or container takes one
 * change in the first way: larger folder volumes.
 */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { volumeJobs } from "../../storage/job/state.ts";
import { sizeEvents } from "../../workloads/capacity/volume-limit.ts";
import { asMigrated, volumes } from "../../storage/volume/state.ts";
import { PlacementCarriedOver, PlacementUpdateDeferred } from "../../workloads/placement/events.ts";
import { isActive, placements, type Placement } from "../../workloads/placement/state.ts";
import { isLiveChange } from "../../workloads/spec/live-change.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { isReader, volumeIdOf } from "../../workloads/spec/storage.ts";
import { templateAt } from "../../workloads/workload/state.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { migrationOf, volumesOfPlacement } from "../mobility/migratable.ts";
import { countOwedRestarts } from "./succession.ts";
import { volumeDemand } from "../../storage/claim/volume-claims.ts";
import { abilitiesOf, isMirrored } from "../../workloads/spec/drivers.ts";
import { agentSupports } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";

/** Whether the placement's node can give it this template without a restart. */
export function takesWhileRunning(world: World, workload: Workload, placement: Placement, wanted: Template): boolean {
  const { revision, report, workloadType } = placement.row;
  if (workloadType === "job" || report?.state.phase !== "running" || countOwedRestarts(workload, placement) !== 0) return false;
  const running = templateAt(workload.row, revision);
  if (running === undefined || !isLiveChange(running, wanted)) return false;
  const rows = volumesOfPlacement(world, placement.row).map(({ row }) => row);
  if (wanted.kind === "vm") return rows.every(({ driver }) => !isMirrored(driver));
  // A migration may have taken a volume to a driver that grows only at a start.
  const hasOnlyFolders = rows.every(({ driver }) => abilitiesOf(driver).form === "folder");
  return hasOnlyFolders && supports(world, "volumeLimits") && agentSupports(world, placement.row.node, "volumeLimits");
}

export const growsDisks = (world: World, { id, row }: Workload, slot: string): boolean =>
  volumeDemand(world, { workload: id, slot, spec: row.spec }, "tenant").diskBytes > 0;

/**
 * The events of such a change, once an auction has shown that the node and the tenant have the room. Null while it has to wait: a
 * migration and a snapshot count on the sizes with which they began.
 */
export function planLiveChange(world: World, { id, row }: Workload, placement: Placement): readonly DomainEvent[] | null {
  const hasRunningJob = volumesOfPlacement(world, placement.row).some((volume) =>
    world.by(volumeJobs, "volume", volume.id).some((job) => job.row.order !== null),
  );
  if (hasRunningJob || migrationOf(world, placement.id) !== undefined) return null;
  const { kind, volumes: entries } = row.spec.template;
  const growths = entries
    .filter((entry) => !isReader(entry))
    .flatMap((entry) => {
      const volume = world.get(volumes, volumeIdOf(id, placement.row.slot, entry));
      return volume === undefined ? [] : sizeEvents(world, kind, volume.id, asMigrated(entry, volume.row));
    });
  return [...growths, PlacementCarriedOver.of(placement.id, { revision: row.revision, run: row.run })];
}

/**
 * Lets the workload's placements run on when it is declared with `wanted`, which adds `newRevisions`, 0 or 1. A placement that takes the
 * change while it runs needs no such event. A restart that is owed already is the next one.
 */
export function deferUpdates(world: World, workload: Workload, wanted: Template, newRevisions: number): readonly DomainEvent[] {
  const run = workload.row.run + newRevisions;
  return world.by(placements, "workload", workload.id).flatMap((placement) => {
    const { row } = placement;
    const revisions = workload.row.revision + newRevisions - row.revision;
    if (!isActive(row) || row.run === run || countOwedRestarts(workload, placement) !== 0) return [];
    return takesWhileRunning(world, workload, placement, wanted)
      ? []
      : PlacementUpdateDeferred.of(placement.id, { revisions, run });
  });
}
