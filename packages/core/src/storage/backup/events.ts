import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, listOf, NodeName, text, Timestamp } from "../../kernel/fields.ts";
import { backupsListedMax, snapshotsMax } from "../job/limits.ts";
import { Backup, SetId, Snapshot } from "../job/shapes.ts";
import { Location, Schedule } from "../../workloads/spec/backup.ts";

export const Next = Schema.Struct({ schedule: Schedule, at: Timestamp });

/**
 * Names the next due time, in the entry that requests the job of the previous one. `next` is null if there is no such schedule any more.
 */
export const VolumeScheduleAdvanced = defineEvent({
  type: "VolumeScheduleAdvanced",
  fields: { kind: Schema.Literals(["backup", "snapshot", "drill"]), next: Schema.NullOr(Next) },
});
export const VolumeBackedUp = defineEvent({ type: "VolumeBackedUp", fields: { location: Location, backup: Backup } });
export const VolumeBackupsListed = defineEvent({
  type: "VolumeBackupsListed",
  fields: {
    location: Location,
    backups: listOf(Backup, backupsListedMax),
    /** Those of other applications under the same id. Without it they stay as they are. */
    foreign: Schema.optionalKey(listOf(Backup, backupsListedMax)),
    /** The list includes the shared repository at this location. Feature level 9. */
    includesShared: Schema.optionalKey(Schema.Boolean),
  },
});
export const VolumeBackupsVerified = defineEvent({ type: "VolumeBackupsVerified", fields: { percent: Index } });
export const VolumeSnapshotsListed = defineEvent({
  type: "VolumeSnapshotsListed",
  fields: { node: Schema.NullOr(NodeName), snapshots: listOf(Snapshot, snapshotsMax) },
});
/** A job has opened the repository with the password in the secret of this path. Null: the password is no secret's. */
export const VolumeRepositoryOpened = defineEvent({
  type: "VolumeRepositoryOpened",
  fields: { location: Location, secret: Schema.NullOr(text(1_024)) },
});
/** The volume is deleted, and the catalog is void for any other application that gets its id. Null: the volume is there again. */
export const VolumeBackupsKeptFor = defineEvent({
  type: "VolumeBackupsKeptFor",
  fields: { application: Schema.NullOr(text(64)) },
});
/** These sets had a job for this volume of `per_node`, and have no part of it. */
export const VolumeSetsMissed = defineEvent({
  type: "VolumeSetsMissed",
  fields: { sets: listOf(SetId, backupsListedMax) },
});
/** Its workload is purged, or its id has another owner. The repository stays as it is. */
export const VolumeBackupsForgotten = defineEvent({ type: "VolumeBackupsForgotten", fields: {} });

export const volumeBackupEvents = [
  VolumeScheduleAdvanced,
  VolumeBackedUp,
  VolumeBackupsListed,
  VolumeBackupsVerified,
  VolumeSnapshotsListed,
  VolumeBackupsForgotten,
  VolumeRepositoryOpened,
  VolumeBackupsKeptFor,
  VolumeSetsMissed,
];
export type VolumeBackupEvent = EventOf<(typeof volumeBackupEvents)[number]>;
