/**
 * Refuses the orders that would end a machine's placement, and with it a root disk that its node cannot keep yet. These orders carry no
 * consent, because they lose nothing once the upgrade is complete. A changed spec carries one, and is in root-disks.ts.
 */
import { AgentDrainStarted } from "../../cluster/agent/events.ts";
import { ServiceOrderBegun, ServiceOrderQueued, ServiceSlotsStopped } from "../../delivery/application/events.ts";
import type { Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Proposal } from "../../kernel/guard.ts";
import type { World } from "../../kernel/world.ts";
import { holdsUpDrain, volumesOfPlacement, whyImmovable } from "../../scheduling/mobility/migratable.ts";
import { VolumeJobRequested } from "../../storage/job/events.ts";
import { parentOf, replacesData } from "../../storage/job/state.ts";
import { placementPresence } from "../../workloads/placement/eligibility.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { listUnkeptRootDisks, refuseUnkeptRootDisk } from "../../workloads/placement/unkept-root-disk.ts";
import { WorkloadRemoved, WorkloadRestarted, WorkloadSlotsStopped, WorkloadStopped } from "../../workloads/workload/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { Workload } from "../../workloads/placement/instances.ts";

export function guardUnkeptRootDisks({ world, context, decision }: Proposal): Decision {
  // A controller cannot act on a refusal, so the scheduler holds its orders back instead.
  if (context.actor.role !== "operator") return decision;
  for (const workload of world.by(workloads, "has", "scratch-root")) {
    const lost = listUnkeptRootDisks(world, workload.id).find((placement) =>
      decision.events.some((event) => endsPlacement(world, event, workload, placement)),
    );
    if (lost !== undefined) return refuseUnkeptRootDisk(world, lost.row);
  }
  return decision;
}

function endsPlacement(world: World, event: DomainEvent, workload: Workload, placement: Placement): boolean {
  const { row } = placement;
  const isOfWorkload = event.id === workload.id;
  const isOfService = event.id === workload.row.spec.service;
  switch (event.type) {
    case WorkloadStopped.type:
    case WorkloadRemoved.type:
      return isOfWorkload;
    case WorkloadSlotsStopped.type:
      return isOfWorkload && (event as typeof WorkloadSlotsStopped.Type).slots.includes(row.slot);
    case ServiceSlotsStopped.type:
      return isOfService && (event as typeof ServiceSlotsStopped.Type).slots.includes(row.slot);
    case ServiceOrderQueued.type:
    case ServiceOrderBegun.type:
      return isOfService && (event as typeof ServiceOrderBegun.Type).kind === "stop";
    // A restart keeps the placement, unless a change waits for it.
    case WorkloadRestarted.type:
      return isOfWorkload && (row.deferredRevisions ?? 0) > 0;
    case VolumeJobRequested.type:
      return (
        replacesData((event as typeof VolumeJobRequested.Type).task) &&
        volumesOfPlacement(world, row).some(({ id }) => id === parentOf(event.id))
      );
    case AgentDrainStarted.type:
      return event.id === row.node && isStoppedByDrain(world, workload, placement);
    default:
      return false;
  }
}

/** A live migration takes the disk along. */
function isStoppedByDrain(world: World, workload: Workload, placement: Placement): boolean {
  if (placementPresence(world, placement.row) !== "present" || holdsUpDrain(world, workload, placement.row)) return false;
  return workload.row.spec.onDrain === "stop" || whyImmovable(world, placement) !== null;
}
