/** A volume as the API shows it. */
import * as Schema from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";
import { volumeFields } from "../../workloads/workload/shapes.ts";
import { copyStates, linkStates } from "../drbd/order.ts";
import { ListedFindings } from "../../kernel/finding-shapes.ts";
import { StandbyShown } from "../failover/standby-shape.ts";
import { DiskShown } from "../cloud-disk/show.ts";

const Text = Schema.String;
const TextOrNull = Schema.NullOr(Text);

const ReplicationShown = Schema.Struct({
  everyMs: Schema.NullOr(Count),
  maxLossMs: Schema.NullOr(Count),
  /** A promotion needs no proven fence. */
  failover: Schema.optionalKey(Schema.Literal(true)),
  node: TextOrNull,
  /** These three are null until the replica has a copy. */
  asOf: Schema.NullOr(Count),
  bytes: Schema.NullOr(Count),
  lossMs: Schema.NullOr(Count),
  fault: TextOrNull,
  promotable: Schema.Boolean,
  promoting: Schema.Boolean,
  /** The replica is a database's standby, and `everyMs` does not apply. */
  standby: Schema.optionalKey(StandbyShown),
});

/**
 * `reserved`: the machine does not run, and gets the disk at its next start. `detaching`: it may still have the disk open. `epoch` is
 * GENERATION.INDEX, once a placement has the disk. `why`: what it waits for.
 */
const AttachmentShown = Schema.Struct({
  instance: Text,
  state: Schema.Literals(["reserved", "attaching", "attached", "detaching"]),
  epoch: TextOrNull,
  why: TextOrNull,
});
export type AttachmentShown = typeof AttachmentShown.Type;

/** The snapshot that it was made from. `why`: of a copy that has failed. */
const OriginShown = Schema.Struct({
  volume: Text,
  snapshot: Text,
  state: Schema.Literals(["copying", "copied", "failed"]),
  why: TextOrNull,
});
export type OriginShown = typeof OriginShown.Type;

/** `link`: what the primary last said of its connection to the copy. `onTrial`: an upgrade has added it, and not adopted it yet. */
const CopyShown = Schema.Struct({
  node: Text,
  state: Schema.Literals(copyStates),
  onTrial: Schema.Boolean,
  link: Schema.NullOr(Schema.Literals(linkStates)),
  percent: Schema.NullOr(Count),
  fault: TextOrNull,
});

export const VolumeShown = named(
  "Volume",
  Schema.Struct({
    ...volumeFields,
    /** Of a volume in an application, such as `shop/uploads` or `shop/db.0.data`. */
    fullName: Schema.optionalKey(Schema.String),
    tenant: TextOrNull,
    findings: Schema.optionalKey(ListedFindings),
    inUse: Schema.Boolean,
    /** Why its data exists no more. A replica or a backup may bring it back. */
    lost: Schema.optionalKey(Text),
    /** It stands for an image's `VOLUME`, and holds only the image's files. So it ties its instance to no node, and needs no backup. */
    isEmpty: Schema.optionalKey(Schema.Literal(true)),
    /** With `isEmpty`: its node has been out of contact since it said so, and may have written to it. */
    isUnreported: Schema.optionalKey(Schema.Literal(true)),
    /** Writes beyond its size fail, or stop its instance. Absent if the size is only reserved, or is 0 for none. */
    isLimited: Schema.optionalKey(Schema.Literal(true)),
    /** What it holds, to about 5 %. Absent until its node has measured files, and for shared storage. */
    usedBytes: Schema.optionalKey(Count),
    /** Its node's last measurement has found no files. That may be minutes ago, so unlike `isEmpty` it is no proof that nothing would be lost. */
    wasMeasuredEmpty: Schema.optionalKey(Schema.Literal(true)),
    /** The `hostname` of the removed container that has written to it, or null if that had none. */
    lastHostName: Schema.optionalKey(TextOrNull),
    replication: Schema.NullOr(ReplicationShown),
    promoted: Schema.NullOr(Schema.Struct({ from: Text, at: Count, lossMs: Count })),
    leftovers: Schema.Array(Schema.Struct({ node: Text, folders: Schema.NullOr(Schema.Array(Text)) })),
    location: Schema.optionalKey(Text),
    /** The cloud disk on which it lies. Other volumes of its application may lie there too. */
    disk: Schema.optionalKey(DiskShown),
    /** Of a DRBD volume with more than one, the primary's first. `handover`: the node that is about to become the primary. */
    copies: Schema.optionalKey(Schema.Array(CopyShown)),
    handover: Schema.optionalKey(Text),
    /** A node that may have newer data than `node`, after a recovery. */
    rival: Schema.optionalKey(Text),
    /** Its writer, and the placements that read it. */
    workload: Schema.optionalKey(Text),
    readers: Schema.optionalKey(Schema.Array(Text)),
    /** Of an application's volume: the placements that have it. Its `workload` is the one whose backup policy applies. */
    users: Schema.optionalKey(Schema.Array(Text)),
    /** Of a standalone volume, whose `node` is empty until it has one. `delay`: why it has not got `requestedNode`, or the size `growingTo`. */
    standalone: Schema.optionalKey(
      Schema.Struct({
        serial: Text,
        requestedNode: TextOrNull,
        delay: TextOrNull,
        /** Why the last order to attach it was refused. */
        refusal: TextOrNull,
        attachment: Schema.NullOr(AttachmentShown),
        growingTo: Schema.optionalKey(Count),
        origin: Schema.optionalKey(OriginShown),
      }),
    ),
    /** The copy that a migration makes, or that its source has kept. `keptUntil` is null until the full verification has passed. */
    spareCopy: Schema.optionalKey(
      Schema.Struct({ migration: Text, phase: Text, why: Text, node: Text, driver: Text, keptUntil: Schema.NullOr(Count) }),
    ),
  }),
);
export type VolumeShown = typeof VolumeShown.Type;
