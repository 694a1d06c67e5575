/** What happens to a copy that `aether app restore --as` makes. The id is the copy's name. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { listOf, NodeName, text, Timestamp } from "../../kernel/fields.ts";
import { setVolumesMax } from "../../storage/job/limits.ts";
import { BackupId, ReplayTarget, SetId, SnapshotName, VolumeId } from "../../storage/job/shapes.ts";
import { SecretPath } from "../../workloads/secret/events.ts";
import { projectSecretsMax } from "../../workloads/secret/names.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { servicesMax } from "../deployment/events.ts";

const optional = Schema.optionalKey;
const level = levelFor("applicationCopies");
const ServiceIds = listOf(Name, servicesMax);

export const faultCharsMax = 1_000;

/** advance.ts explains them. */
export const Phase = Schema.Literals(["preparing", "filling", "starting-for-mask", "masking", "ready", "failed"]);
export type Phase = typeof Phase.Type;

/** `at`: when the data was the original's. For the present, a snapshot of `volumes` is taken, and removed afterwards. */
export const CopySource = Schema.Union([
  Schema.Struct({ kind: Schema.Literal("backup"), id: SetId, at: Timestamp }),
  Schema.Struct({ kind: Schema.Literal("snapshot"), name: SnapshotName, at: Timestamp }),
  Schema.Struct({ kind: Schema.Literal("present"), name: SnapshotName, at: Timestamp, volumes: listOf(VolumeId, setVolumesMax) }),
  /** The databases return to `at`. The snapshot is of the volumes that have no later backup. */
  Schema.Struct({ kind: Schema.Literal("time"), name: SnapshotName, at: Timestamp, volumes: listOf(VolumeId, setVolumesMax) }),
]);
export type CopySource = typeof CopySource.Type;

export const Filling = Schema.Struct({
  from: VolumeId,
  into: VolumeId,
  /** Without it the data comes from `snapshot`, or else from the source's snapshot. */
  backup: optional(BackupId),
  replay: optional(ReplayTarget),
  snapshot: optional(SnapshotName),
  /** The node that must get the backup: the volume is that node's own, or its siblings are cloned there. */
  node: optional(NodeName),
});
export type Filling = typeof Filling.Type;

export const CopyIntent = Schema.Struct({
  original: Name,
  tenant: Schema.NullOr(Name),
  source: CopySource,
  services: ServiceIds,
  /** Those of `services` that a person has stopped in the original. They stay stopped. */
  stopped: ServiceIds,
  fillings: listOf(Filling, setVolumesMax),
  /** The original's secrets of which the copy gets its own, by the paths that a template writes. */
  secrets: listOf(SecretPath, projectSecretsMax),
  /** The job that masks the data, and the services that run meanwhile. */
  mask: optional(Schema.Struct({ job: Name, services: ServiceIds })),
  /** An operator of the whole cluster has asked, so its restores may open the repositories of earlier owners. */
  isByOperator: Schema.Boolean,
});
export type CopyIntent = typeof CopyIntent.Type;

export const progressFields = {
  phase: Phase,
  /** The jobs that fill the volumes. */
  jobs: optional(listOf(text(160), setVolumesMax)),
  fault: optional(text(faultCharsMax)),
};

export const ApplicationCopyRequested = defineEvent({ type: "ApplicationCopyRequested", level, fields: CopyIntent.fields });
export const ApplicationCopyAdvanced = defineEvent({ type: "ApplicationCopyAdvanced", level, fields: progressFields });
/** Its services and volumes are gone. */
export const ApplicationCopyForgotten = defineEvent({ type: "ApplicationCopyForgotten", level, fields: {} });

export const appCopyEvents = [ApplicationCopyRequested, ApplicationCopyAdvanced, ApplicationCopyForgotten];
export type AppCopyEvent = EventOf<(typeof appCopyEvents)[number]>;
