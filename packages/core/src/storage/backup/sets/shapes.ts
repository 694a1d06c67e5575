/** Sets as the API shows them. */
import * as Schema from "effect/Schema";
import { Count, named } from "../../../kernel/route-shapes.ts";
import { Consistency } from "../../job/shapes.ts";
import { LogShown, RestorableWindow, TimePlan } from "../point-in-time/shapes.ts";
import { JobShown, RestorePlan } from "../shapes.ts";

const Text = Schema.String;
const Obstacle = Schema.NullOr(Schema.Struct({ message: Text, hint: Text }));
const PlannedVolumes = Schema.Array(
  Schema.Struct({ volume: Text, fullName: Schema.optionalKey(Text), restorePlan: Schema.optionalKey(RestorePlan) }),
);

export const SetShown = named(
  "ApplicationBackup",
  Schema.Struct({
    id: Text,
    at: Count,
    /** Set if it is of another application, whose volumes had the same ids. It is restored only by its id. */
    madeFor: Schema.optionalKey(Text),
    /** Null if the size of one volume's backup is not known. */
    bytes: Schema.NullOr(Count),
    /** Whether all its volumes hold the same moment. */
    oneMoment: Schema.Boolean,
    volumes: Schema.Array(Schema.Struct({ volume: Text, backup: Text, consistency: Consistency })),
    /** The volumes that it lacks. Only a backup that lacks none can be restored. */
    missing: Schema.Array(Text),
    /** The volumes whose data a restore has replaced since. With any, it is not "the newest". Absent if there are none. */
    replaced: Schema.optionalKey(Schema.Array(Text)),
    /** Why it cannot be restored as things are. */
    obstacle: Obstacle,
  }),
);
export type SetShown = typeof SetShown.Type;

export const SetsShown = named(
  "ApplicationBackups",
  Schema.Struct({
    /** Those that a backup takes, each with what a restore would replace. */
    volumes: PlannedVolumes,
    /** The volumes of jobs that have not run here, and the empty ones of images. A restore fills those that its backup is known to have. */
    unfilled: Schema.optionalKey(Schema.Array(Text)),
    /** The volumes that no backup policy covers, and the disks of machines. */
    leftOut: Schema.Array(Text),
    /** Their names, in the same order. */
    leftOutNames: Schema.optionalKey(Schema.Array(Text)),
    /** Oldest first. */
    backups: Schema.Array(SetShown),
    /** By volume: the databases whose logs are in the repository. These three fields are absent without one. */
    logs: Schema.optionalKey(Schema.Record(Text, LogShown)),
    /** The seconds to which all of them can return. */
    window: Schema.optionalKey(RestorableWindow),
    /** With `time`: the restore to that time. */
    timePlan: Schema.optionalKey(TimePlan),
    /** The last restore whose replaced data all `volumes` still have. An undo leaves the others as they are. */
    undo: Schema.NullOr(Schema.Struct({ id: Text, at: Count, volumes: Schema.Array(Text) })),
    /** The jobs of a restore that is under way, or has failed part-way. Their instances do not start. */
    restoring: Schema.Array(JobShown),
    /** Why nothing can be restored now. */
    obstacle: Obstacle,
    /** The request for a restore may have `plannedVolumes`. Some clients send them only if they see this. */
    checksPlan: Schema.Literal(true),
  }),
);
export type SetsShown = typeof SetsShown.Type;

export const SnapshotsShown = named(
  "ApplicationSnapshots",
  Schema.Struct({
    /** Those that a snapshot takes, each with what a restore would replace. */
    volumes: PlannedVolumes,
    /** The disks of machines. */
    leftOut: Schema.Array(Text),
    /** Their names, in the same order. */
    leftOutNames: Schema.optionalKey(Schema.Array(Text)),
    /** Oldest first. `obstacle` says why one cannot be restored as things are. */
    snapshots: Schema.Array(Schema.Struct({ name: Text, at: Count, volumes: Schema.Array(Text), obstacle: Obstacle })),
  }),
);
export type SnapshotsShown = typeof SnapshotsShown.Type;
