import type { DomainEvent } from "../../../kernel/event.ts";
import { VolumeSnapshotsListed } from "../events.ts";

/** The volume's catalog as after a restore on this node. The data's day does not end during a test. */
export const keptByRestore = (volume: string, node: string): DomainEvent =>
  VolumeSnapshotsListed.of(volume, {
    node,
    snapshots: [{ name: "before-restore-0000000a", at: 1, consistency: "stopped", scheduled: false, keptUntil: 4e12 }],
  });
