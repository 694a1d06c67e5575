/** Jobs and catalogs as the API shows them. */
import * as Schema from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";
import { Backup, JobTask, Outcome, Progress, Snapshot } from "../job/shapes.ts";
import { jobStates } from "../job/state.ts";
import { LogShown, TimePlan } from "./point-in-time/shapes.ts";

const Text = Schema.String;
const Time = Schema.NullOr(Count);

export const JobShown = named(
  "VolumeJob",
  Schema.Struct({
    id: Text,
    /** The id with its volume's full name in front, for a volume of an application. */
    fullName: Schema.optionalKey(Text),
    volume: Text,
    /** Absent if it is the volume's id. */
    volumeName: Schema.optionalKey(Text),
    task: JobTask,
    state: Schema.Literals(jobStates),
    cancelling: Schema.Boolean,
    node: Schema.NullOr(Text),
    /** What it waits for. */
    waiting: Schema.NullOr(Text),
    /** It waits because no node can take it. */
    unplaced: Schema.optionalKey(Schema.Literal(true)),
    progress: Schema.NullOr(Progress),
    outcome: Outcome,
    /** The backup that it has made or reads, by the id that lists show. `task` and `outcome` have the repository's id of its part. */
    backupId: Schema.optionalKey(Text),
    /** The due time of a scheduled job. */
    dueAt: Time,
    requestedAt: Count,
    startedAt: Time,
    endedAt: Time,
  }),
);
export type JobShown = typeof JobShown.Type;

export const RestorePlan = Schema.Struct({
  /** The present data in words: its size, its node and its last backup. */
  replaces: Text,
  /** Null: it is kept for a day, if there is room. */
  whyNotKept: Schema.NullOr(Text),
  /** The data is not kept beside the volume, because its node does not answer. That node sets it aside if it returns. */
  staysOn: Schema.optionalKey(Text),
  /** The folders that new backups leave out. A restore keeps those that its backup has left out. Absent if there are none. */
  excluded: Schema.optionalKey(Schema.Array(Text)),
  /** The secrets that get the values of the restored data. Absent if there are none. */
  secrets: Schema.optionalKey(Schema.Array(Text)),
  /** When each of them was last set. The volume's own data of a later time has the present value. */
  secretsSetAt: Schema.optionalKey(Schema.Record(Text, Count)),
  /** When each setting that stays was last changed. Absent if none has changed. */
  settingsSetAt: Schema.optionalKey(Schema.Record(Text, Count)),
});
export type RestorePlan = typeof RestorePlan.Type;

/** Data that a former primary has set aside. `id` is NODE/TIME. */
export const SetAside = Schema.Struct({ id: Text, node: Text, time: Text, at: Count });
export type SetAside = typeof SetAside.Type;

/** A restore, and the task that brings back the data which it has replaced. */
export const Undo = Schema.Struct({ id: Text, at: Count, task: JobTask });
export type Undo = typeof Undo.Type;

export const CatalogShown = named(
  "VolumeBackups",
  Schema.Struct({
    volume: Text,
    fullName: Schema.optionalKey(Text),
    repository: Schema.NullOr(Text),
    /** Both oldest first. */
    backups: Schema.Array(Backup),
    snapshots: Schema.Array(Snapshot),
    verified: Schema.NullOr(Schema.Struct({ at: Count, percent: Count })),
    nextBackupAt: Time,
    nextSnapshotAt: Time,
    /** Those that have not ended. */
    jobs: Schema.Array(JobShown),
    /**
     * One line for each of the last snapshot, backup and verification that failed, for dates in the future, for a secret that the last
     * backup lacks, and for each scheduled job that waits for a node.
     */
    problems: Schema.Array(Text),
    /** The cluster has only the record of the data, as after a bootstrap from a backup. */
    isDataGone: Schema.optionalKey(Schema.Literal(true)),
    /** When a restore gave the volume data that its last backup does not have. */
    restoredAt: Schema.optionalKey(Count),
    /** It is a database whose log in the repository lacks at most the last minute. */
    hasCurrentLog: Schema.optionalKey(Schema.Literal(true)),
    /** Of a database whose log is in the repository. In lists only without `hasCurrentLog`. */
    log: Schema.optionalKey(LogShown),
    /** With `time`, for such a database: the restore to that time. */
    timePlan: Schema.optionalKey(TimePlan),
    /** What a restore would replace. Only of one volume that has data, and not in lists. */
    restorePlan: Schema.optionalKey(RestorePlan),
    /** These three are not in lists either. `foreign`: the backups of other applications under this id, if there are any. */
    foreign: Schema.optionalKey(Schema.Array(Backup)),
    setAside: Schema.optionalKey(Schema.Array(SetAside)),
    undo: Schema.optionalKey(Undo),
  }),
);
export type CatalogShown = typeof CatalogShown.Type;
