/** The events of volumes (docs/internals/storage.md). */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { Index, listOf, matching, NodeName, text, Timestamp } from "../../kernel/fields.ts";
import { Bytes, MountOptions, Name, VolumeDriver, VolumeLocation, VolumeStorage } from "../../workloads/spec/spec.ts";
import { snapshotNamePattern } from "../job/limits.ts";
import { drbdEvents } from "../drbd/events.ts";

export const Binding = Schema.Struct({ node: NodeName, driver: VolumeDriver, sizeBytes: Bytes, tenant: Schema.NullOr(Name) });
export type Binding = typeof Binding.Type;

export const VolumeBound = defineEvent({ type: "VolumeBound", fields: Binding.fields });
/** Follows the event that makes a volume, unless a restore brings its row back. No data from before this entry is the volume's. */
export const VolumeBegun = defineEvent({
  level: levelFor("guardedVolumes"),
  type: "VolumeBegun",
  fields: { generation: Index },
});
/** Backups from before `begunAt` are those of a deleted volume of this id. Null: a person has restored a backup into it, so all count. */
export const VolumeDated = defineEvent({
  level: levelFor("guardedVolumes"),
  type: "VolumeDated",
  fields: { begunAt: Schema.NullOr(Timestamp) },
});
/** An instance has run with it. From now on a node that lacks its data does not make it again. */
export const VolumeUsed = defineEvent({ type: "VolumeUsed", fields: {} });
/** The vendor has deleted the machine whose own disk held its data. The row keeps the node, whose name may get another machine. */
export const VolumeLost = defineEvent({ type: "VolumeLost", level: levelFor("lostVolumes"), fields: {} });
/** Its node is to report whether it holds only its image's files, and that is not known now. See workloads/placement/volume-watch.ts. */
export const VolumeWatched = defineEvent({ type: "VolumeWatched", level: levelFor("emptyVolumes"), fields: {} });
/** `incarnation` is that of its node's agent. */
export const VolumeFoundEmpty = defineEvent({
  type: "VolumeFoundEmpty",
  level: levelFor("emptyVolumes"),
  fields: { incarnation: Index },
});
/** It has or may get data, and is an ordinary volume from now on. */
export const VolumeWatchEnded = defineEvent({ type: "VolumeWatchEnded", level: levelFor("emptyVolumes"), fields: {} });
/**
 * It was empty, and begins anew on this node. The former node sets aside what has been written there after all.
 * `isUnreported`: that node was out of contact, so it may have such data.
 */
export const VolumeRenewed = defineEvent({
  type: "VolumeRenewed",
  level: levelFor("emptyVolumes"),
  fields: { node: NodeName, generation: Index, isUnreported: Schema.optionalKey(Schema.Literal(true)) },
});
export const VolumeDeletionOrdered = defineEvent({ type: "VolumeDeletionOrdered", fields: {} });
export const VolumeDeleted = defineEvent({ type: "VolumeDeleted", fields: {} });
/** The row goes and no data is touched: it was never used, or was to be deleted and its node is gone. */
export const VolumeReleased = defineEvent({ type: "VolumeReleased", fields: {} });

/** The replica's copy of the data, complete up to the time `asOf`. `source` is the incarnation of the primary's agent. */
export const Copy = Schema.Struct({ asOf: Timestamp, bytes: Index, source: Index });
export type Copy = typeof Copy.Type;
export const Fault = text(500);
export const Folders = listOf(text(4_096), 8);

/** Another node has won the volume's instance. Only a shared volume moves in this way, and one that had no node. */
export const VolumeMoved = defineEvent({ type: "VolumeMoved", fields: { node: NodeName } });
export const VolumeReplicaAssigned = defineEvent({
  type: "VolumeReplicaAssigned",
  fields: { node: NodeName, incarnation: Index },
});
/** `unwanted`: no other replica follows. */
export const VolumeReplicaDropped = defineEvent({ type: "VolumeReplicaDropped", fields: { unwanted: Schema.Boolean } });
/** The replica is a database's standby, and has no copy yet. */
export const VolumeStandbyBegun = defineEvent({ type: "VolumeStandbyBegun", level: levelFor("standby"), fields: {} });
/** Follows a `VolumePromoted` that has lost nothing. These former primaries need not keep their data. */
export const VolumePromotedWithoutLoss = defineEvent({
  type: "VolumePromotedWithoutLoss",
  level: levelFor("standby"),
  fields: { obsoleteOn: Schema.Array(NodeName) },
});
export const VolumeCopied = defineEvent({ type: "VolumeCopied", fields: Copy.fields });
export const VolumeCopyFailed = defineEvent({ type: "VolumeCopyFailed", fields: { fault: Fault } });
export const VolumePromotionOrdered = defineEvent({
  type: "VolumePromotionOrdered",
  fields: { lossMs: Index, generation: Index },
});
/** The replica's node is ready to take it over, and it waits for the other volumes of its set. */
export const VolumePromotionPrepared = defineEvent({
  type: "VolumePromotionPrepared",
  level: levelFor("wholePromotions"),
  fields: {},
});
/** Whether the replica's node lacks the room to unpack the copies that it has of the primary's volumes. */
export const VolumeReplicaRoomReported = defineEvent({
  type: "VolumeReplicaRoomReported",
  level: levelFor("wholePromotions"),
  fields: { lacksRoom: Schema.Boolean },
});
/** `isFailover`: the volume has `failover`. */
export const VolumePromoted = defineEvent({
  type: "VolumePromoted",
  fields: { isFailover: Schema.optionalKey(Schema.Boolean) },
});
export const VolumePromotionAbandoned = defineEvent({
  type: "VolumePromotionAbandoned",
  fields: { fault: Schema.NullOr(Fault) },
});
export const VolumeLeftoversReported = defineEvent({
  type: "VolumeLeftoversReported",
  fields: { node: NodeName, folders: Folders },
});
/** A restore is about to replace its data on this node. */
export const VolumeRestored = defineEvent({ type: "VolumeRestored", fields: { node: NodeName } });

export const Location = Schema.Struct({ location: VolumeLocation, options: Schema.optionalKey(MountOptions) });
/** Follows `VolumeBound` for a volume with a location. It is written again only when the mount options change. */
export const VolumeLocated = defineEvent({ type: "VolumeLocated", fields: Location.fields });
export const VolumeGrown = defineEvent({ type: "VolumeGrown", fields: { sizeBytes: Bytes } });
/** Its size is a limit from now on, although it is a plain folder. */
export const VolumeLimited = defineEvent({ level: levelFor("volumeLimits"), type: "VolumeLimited", fields: {} });
/** This workload is its writer from now on. */
export const VolumeAdopted = defineEvent({ type: "VolumeAdopted", fields: { workload: Name } });
/** The workloads that may have instances which read it. */
export const VolumeReadersChanged = defineEvent({
  type: "VolumeReadersChanged",
  fields: { readers: Schema.Array(Name) },
});

export const PromotionEpoch = Schema.Struct({ generation: Index, index: Index });
/** The node was promoted in a part of the log that a recovery has lost. */
export const VolumeReclaimed = defineEvent({
  type: "VolumeReclaimed",
  fields: { node: NodeName, epoch: PromotionEpoch },
});

/**
 * A migration has copied it to this node. The former node deletes its data by the migration's order. A replica stays, and `incarnation`, of
 * the node's agent, becomes the `source` of its copy: that is the host which must be proven off before a promotion.
 */
export const VolumeMigrated = defineEvent({
  type: "VolumeMigrated",
  fields: { node: NodeName, incarnation: Schema.optional(Index) },
});

/** A snapshot of a standalone volume. */
export const Origin = Schema.Struct({ volume: Name, snapshot: matching(snapshotNamePattern, "a snapshot's name") });
export type Origin = typeof Origin.Type;

/** A standalone volume. It has no node until `VolumeMoved`: the requested one, or else that of its first user. */
export const VolumeCreated = defineEvent({
  type: "VolumeCreated",
  fields: { driver: VolumeDriver, sizeBytes: Bytes, tenant: Schema.NullOr(Name), requestedNode: Schema.NullOr(NodeName) },
});
/** Follows `VolumeCreated` for a volume that is made from a snapshot. `blank`: that holds nothing, so nothing is copied. */
export const VolumeOriginSet = defineEvent({
  type: "VolumeOriginSet",
  fields: { ...Origin.fields, blank: Schema.Boolean },
});
/** `VolumeGrown` follows when its node has the room. Its present size takes the order back. */
export const VolumeGrowOrdered = defineEvent({ type: "VolumeGrowOrdered", fields: { sizeBytes: Bytes } });
export const InstanceName = matching(/^[a-z][a-z0-9-]{0,39}\.\d{1,4}$/, "an instance, such as db.0");
/** Each placement of this instance is to have it as a disk. */
export const VolumeAttachOrdered = defineEvent({ type: "VolumeAttachOrdered", fields: { instance: InstanceName } });
/** A placement that has it keeps it until `PlacementDiskReleased`, or its end. */
export const VolumeDetachOrdered = defineEvent({ type: "VolumeDetachOrdered", fields: {} });
/** The node of the instance lacks its driver, so the order to attach it is void. */
export const VolumeAttachRefused = defineEvent({ type: "VolumeAttachRefused", fields: { why: Fault } });
/** Why it does not get its node, or is not plugged in. Null: that is over. */
export const VolumeDelayed = defineEvent({ type: "VolumeDelayed", fields: { why: Schema.NullOr(Fault) } });
/** The last workload that used a standalone volume is purged. */
export const VolumeDisowned = defineEvent({ type: "VolumeDisowned", fields: {} });
/** A migration has copied it to this storage. Specs may go on naming the former one. */
export const VolumeRebound = defineEvent({ type: "VolumeRebound", fields: { storage: VolumeStorage } });
/** A migration of this shared volume is aborted. Its source may have closed the data, and may never be back to open it. */
export const VolumeReopened = defineEvent({ type: "VolumeReopened", fields: { migration: text(64) } });
/** It cannot move, so its node's drain goes on without it. `order` is the agent's `volumeMoves`. */
export const VolumeLeftByDrain = defineEvent({
  type: "VolumeLeftByDrain",
  level: levelFor("drainedVolumes"),
  fields: { order: Index, why: Fault },
});

/**
 * The service that had it is removed, and only this application gets the data back unasked. Null: it has gone to another owner.
 * `shortName`: the name that the service had there, if that was not its id.
 */
export const VolumeKeptFor = defineEvent({
  type: "VolumeKeptFor",
  fields: { application: Schema.NullOr(Name), shortName: Schema.optionalKey(Name) },
});

/** Its application gets another name. The services know that too, but only until they are removed. */
export const VolumeOwnerRenamed = defineEvent({
  type: "VolumeOwnerRenamed",
  fields: { from: Name, to: Name },
});

/** A rename of its application or its service takes this full name from it. A restore gives the rename's time in `until`. */
export const VolumeRenamed = defineEvent({
  type: "VolumeRenamed",
  fields: { formerName: text(255), until: Schema.optionalKey(Timestamp) },
});

/** It is this application's volume of that name, whichever services mount it. `VolumeKeptFor` with null ends that. */
export const VolumeNamed = defineEvent({ type: "VolumeNamed", fields: { application: Name, shortName: Name } });
/** The nodes that may have users of an application's volume on shared storage. */
export const VolumeMountsChanged = defineEvent({
  type: "VolumeMountsChanged",
  fields: { nodes: Schema.Array(NodeName) },
});

/** A process has had the volume at `path`, and its working folder at `folder`. It is written once. */
export const VolumePathsRecorded = defineEvent({
  type: "VolumePathsRecorded",
  fields: { path: text(4_096), folder: text(4_096) },
});

export const volumeEvents = [
  VolumeBound,
  VolumeBegun,
  VolumeDated,
  VolumeUsed,
  VolumePathsRecorded,
  VolumeDeletionOrdered,
  VolumeDeleted,
  VolumeReleased,
  VolumeMoved,
  VolumeReplicaAssigned,
  VolumeReplicaDropped,
  VolumeCopied,
  VolumeCopyFailed,
  VolumePromotionOrdered,
  VolumePromoted,
  VolumePromotionAbandoned,
  VolumeLeftoversReported,
  VolumeRestored,
  VolumeLocated,
  VolumeGrown,
  VolumeAdopted,
  VolumeReadersChanged,
  VolumeReclaimed,
  VolumeMigrated,
  VolumeCreated,
  VolumeAttachOrdered,
  VolumeDetachOrdered,
  VolumeDelayed,
  VolumeDisowned,
  VolumeAttachRefused,
  VolumeReopened,
  VolumeRebound,
  VolumeOriginSet,
  VolumeGrowOrdered,
  VolumeKeptFor,
  VolumeOwnerRenamed,
  VolumeRenamed,
  VolumeNamed,
  VolumeMountsChanged,
  VolumeLeftByDrain,
  VolumeLimited,
  VolumePromotionPrepared,
  VolumeReplicaRoomReported,
  VolumeStandbyBegun,
  VolumePromotedWithoutLoss,
  VolumeLost,
  VolumeWatched,
  VolumeFoundEmpty,
  VolumeWatchEnded,
  VolumeRenewed,
  ...drbdEvents,
];
export type VolumeEvent = EventOf<(typeof volumeEvents)[number]>;
