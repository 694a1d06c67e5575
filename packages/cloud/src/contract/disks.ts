/**
 * A vendor's block volumes: disks that outlive a machine, and can be attached to another one in their zone.
 * Every call can be repeated, and resolves only when the vendor says that the change is done.
 */
import type { Effect } from "effect/Effect";
import type { CloudError, InstanceId, Labels } from "./provider.ts";

export interface DiskSpec {
  /** Unique at the vendor: at most 55 lower-case letters, digits and inner hyphens. The same name twice gives the same disk. */
  readonly name: string;
  /** The machine that gets the disk first. The disk is made in its zone, and of a kind that its size takes. */
  readonly beside: InstanceId;
  readonly sizeGiB: number;
  /** Sent in the create call itself: a disk without labels could never be found again. */
  readonly labels: Labels;
}

export interface VendorDisk {
  /** Opaque and scoped to the provider. */
  readonly ref: string;
  readonly name: string;
  readonly zone: string;
  readonly sizeGiB: number;
  /** The vendor's word, such as `gp3`. */
  readonly kind: string;
  readonly labels: Labels;
  /** Null if the vendor lists it on no machine. Only the guest knows whether the device is there. */
  readonly machine: InstanceId | null;
}

export interface Disks {
  /** The size to order for a disk that needs this much: one that the vendor makes, and all that it would bill. */
  readonly roundUp: (sizeGiB: number) => number;
  /**
   * For how long a detach whose answer was lost may still take the disk from its next machine. It is 0 where a detach names the machine,
   * because a late one then finds nothing to do.
   */
  readonly lateDetachMs: number;
  /** Resolves when the disk can be attached. A disk whose creation has failed is deleted, so that a repeat makes another. */
  readonly ensure: (spec: DiskSpec) => Effect<VendorDisk, CloudError>;
  /** NotFound after delete. */
  readonly get: (ref: string) => Effect<VendorDisk, CloudError>;
  /** All that carry every given label, sorted by name; fails rather than answer with a part. An empty selector is Invalid. */
  readonly list: (selector: Labels) => Effect<readonly VendorDisk[], CloudError>;
  /**
   * Resolves with the paths at which the guest may get the device, the surest first. The machine's deletion must keep the disk.
   * A Conflict `exists` if another machine has the disk: it is never taken away. An attachment that sticks is undone, and fails as Deadline.
   */
  readonly attach: (ref: string, machine: InstanceId) => Effect<readonly string[], CloudError>;
  /**
   * Succeeds, and changes nothing, if the disk is not on this machine or the machine is gone. No request of it is sent a second time
   * without a new reading. The caller has made sure that the guest has unmounted the disk or is off, so force follows where asking fails.
   */
  readonly detach: (ref: string, machine: InstanceId) => Effect<void, CloudError>;
  /** While it is attached too. A disk that has this size already, or more, stays as it is. Throttled if it was changed too recently. */
  readonly grow: (ref: string, sizeGiB: number) => Effect<void, CloudError>;
  /** Replaces the labels that are given, for the cluster that adopts the disk. */
  readonly relabel: (ref: string, labels: Labels) => Effect<void, CloudError>;
  /** A Conflict `busy` while a machine has it. */
  readonly delete: (ref: string) => Effect<"deleted" | "absent", CloudError>;
}

/** What a size of machine has, by the vendor's catalogue. */
export interface SizeFacts {
  readonly cpus: number;
  readonly memoryMiB: number;
  /** How many disks it takes beside its boot disk. */
  readonly disksMax: number;
  /** The kind of disk that `Disks.ensure` makes for it. A disk moves only between sizes of one kind. */
  readonly diskKind: string;
}
