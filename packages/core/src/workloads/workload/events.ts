import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, listOf, text, Timestamp } from "../../kernel/fields.ts";
import { Name, Template, WorkloadSpec } from "../spec/spec.ts";
import { levelFor } from "../../kernel/features.ts";

/** A new workload is wanted running. */
export const WorkloadDeclared = defineEvent({ type: "WorkloadDeclared", fields: { spec: WorkloadSpec } });
export const WorkloadStarted = defineEvent({ type: "WorkloadStarted", fields: {} });
export const WorkloadStopped = defineEvent({ type: "WorkloadStopped", fields: {} });
export const WorkloadRestarted = defineEvent({
  type: "WorkloadRestarted",
  /** `forSecret`: a secret that its instances get has changed. Level 9. */
  fields: { forSecret: Schema.optionalKey(Schema.Literal(true)) },
});
export const WorkloadRemoved = defineEvent({ type: "WorkloadRemoved", fields: {} });
export const WorkloadRecovered = defineEvent({ type: "WorkloadRecovered", fields: {} });
/** There is no way back: when nothing of it runs, its volumes and its row are deleted. */
export const WorkloadPurgeOrdered = defineEvent({ type: "WorkloadPurgeOrdered", fields: {} });
export const WorkloadPurged = defineEvent({ type: "WorkloadPurged", fields: {} });
/** It has been removed for long enough to be purged, but has volumes. */
export const WorkloadRetained = defineEvent({ type: "WorkloadRetained", fields: {} });
/** No placement runs these any more. */
export const WorkloadRevisionsDropped = defineEvent({
  type: "WorkloadRevisionsDropped",
  fields: { revisions: Schema.Array(Index) },
});
export const WorkloadScheduled = defineEvent({ type: "WorkloadScheduled", fields: { next: Timestamp } });
export const WorkloadRunDue = defineEvent({ type: "WorkloadRunDue", fields: { dueAt: Timestamp, next: Timestamp } });
/** Every instance of a job has finished. */
export const WorkloadRunEnded = defineEvent({
  type: "WorkloadRunEnded",
  fields: { outcome: Schema.Literals(["succeeded", "failed"]) },
});

/**
 * The deployments that were requested `at` one time, and the job's place in their blueprint. Their ids alone would not do, because the
 * numbers of a removed service's deployments are used again.
 */
const order = { deployments: listOf(text(40), 32), at: Timestamp, position: Index };
/** The spec that an application's job gets with these deployments. Null: it is removed with them. */
const Staged = Schema.Struct({ ...order, spec: Schema.NullOr(WorkloadSpec) });
export type Staged = typeof Staged.Type;

export const WorkloadStaged = defineEvent({ type: "WorkloadStaged", fields: { staged: Schema.NullOr(Staged) } });
/** What was staged follows in this entry. `previous`: the spec that a rollback of these deployments brings back. */
export const WorkloadReleased = defineEvent({
  type: "WorkloadReleased",
  fields: { ...order, previous: Schema.NullOr(WorkloadSpec) },
});

/** An application's job has another name or application, in its spec and in those that wait beside it. No run starts. */
export const WorkloadRenamed = defineEvent({
  type: "WorkloadRenamed",
  fields: { application: Name, shortName: Schema.optionalKey(Name) },
});
export const stoppedSlotsMax = 1_000;
/** Numbers, or for a daemon the names of nodes. */
export const StoppedSlots = listOf(text(64), stoppedSlotsMax);

/** From now on these instances, and no others, are stopped one by one. */
export const WorkloadSlotsStopped = defineEvent({
  type: "WorkloadSlotsStopped",
  fields: { slots: StoppedSlots },
});
/** A scheduled job of an application has no due times while the application, or a service that the job uses, is stopped. */
export const WorkloadSchedulePaused = defineEvent({ type: "WorkloadSchedulePaused", fields: {} });
export const WorkloadScheduleResumed = defineEvent({ type: "WorkloadScheduleResumed", fields: {} });

/** Another application takes its id. What happened before is not shown to somebody who has access only to that application. */
export const WorkloadHandedOver = defineEvent({ type: "WorkloadHandedOver", fields: {} });

/** A rename takes this full name from a job that has not made all its volumes yet. A restore gives the rename's time in `until`. */
export const WorkloadFormerNameRecorded = defineEvent({
  type: "WorkloadFormerNameRecorded",
  fields: { formerName: text(255), until: Schema.optionalKey(Timestamp) },
});

/** The template at this place is worded differently, and gives the same texts. A number is a revision. No run starts. */
export const WorkloadReworded = defineEvent({
  type: "WorkloadReworded",
  level: levelFor("rewording"),
  fields: { place: Schema.Union([Index, Schema.Literals(["staged", "previous"])]), template: Template },
});

export const workloadEvents = [
  WorkloadDeclared,
  WorkloadStarted,
  WorkloadStopped,
  WorkloadRestarted,
  WorkloadRemoved,
  WorkloadRecovered,
  WorkloadPurgeOrdered,
  WorkloadPurged,
  WorkloadRetained,
  WorkloadRevisionsDropped,
  WorkloadScheduled,
  WorkloadRunDue,
  WorkloadRunEnded,
  WorkloadStaged,
  WorkloadReleased,
  WorkloadRenamed,
  WorkloadSlotsStopped,
  WorkloadSchedulePaused,
  WorkloadScheduleResumed,
  WorkloadHandedOver,
  WorkloadFormerNameRecorded,
  WorkloadReworded,
];
export type WorkloadEvent = EventOf<(typeof workloadEvents)[number]>;
