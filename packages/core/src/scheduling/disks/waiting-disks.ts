/** The cloud disks that wait for a node in their zone. They are demand for a new machine there. */
import { whyOperationDrains } from "../../cluster/member/borrowed-drain.ts";
import type { World } from "../../kernel/world.ts";
import { kindOfDisk, zoneOfDisk } from "../../storage/cloud-disk/holders.ts";
import { cloudDisks } from "../../storage/cloud-disk/state.ts";
import type { Reservation } from "../../workloads/bid/protocol.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import type { Constraints } from "../../workloads/spec/spec.ts";
import { findDiskSet, isAwaited, mustLeave, roomOfSet, type DiskSet } from "./disk-set.ts";

export interface WaitingDisks {
  /** Their ids. Each takes one attachment. */
  readonly disks: readonly string[];
  readonly zone: string;
  /** Undefined if any kind will do. */
  readonly diskKind: string | undefined;
  /** Of all their instances that are to run. */
  readonly reservation: Reservation;
  /** A node that meets these can run all of the instances. */
  readonly constraints: Constraints;
}

/** Each set of disks that must leave its node, and for which no node has bid. */
export function listWaitingDisks(world: World): readonly WaitingDisks[] {
  return world.by(cloudDisks, "is", "delayed").flatMap((disk) => {
    // A node that reboots is back before a new machine is.
    if (!mustLeave(world, disk) || whyOperationDrains(world, disk.row.node ?? "") !== null) return [];
    const set = findDiskSet(world, disk);
    if (set.first.id !== disk.id || set.tie !== undefined || !isAwaited(world, set)) return [];
    return {
      disks: set.disks.map(({ id }) => id),
      zone: zoneOfDisk(world, disk.row),
      diskKind: kindOfDisk(world, disk.row),
      reservation: roomOfSet(world, set),
      constraints: constraintsOfSet(world, set),
    };
  });
}

/** Disks without an instance stay in their node's pool. */
export function constraintsOfSet(world: World, { first, users }: DiskSet): Constraints {
  const all = users.map(({ workload }) => workload.row.spec.constraints);
  const pool = all[0]?.pool ?? findCandidate(world, first.row.node ?? "")?.pool ?? "default";
  return {
    pool,
    classes: intersect(all.map(({ classes }) => classes)),
    nodes: intersect(all.map(({ nodes }) => nodes)),
    labels: Object.fromEntries(all.flatMap(({ labels }) => Object.entries(labels))),
    notLabels: Object.fromEntries(all.flatMap(({ notLabels }) => Object.entries(notLabels))),
  };
}

/** An empty list allows all names. */
function intersect(lists: readonly (readonly string[])[]): readonly string[] {
  return [...new Set(lists.flat())].filter((name) => lists.every((list) => list.length === 0 || list.includes(name)));
}
