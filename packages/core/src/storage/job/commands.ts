/** The commands of jobs on volumes: snapshots, backups and restores. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { text } from "../../kernel/fields.ts";
import { JobReport, JobTask, lossConsentFields, VolumeId } from "./shapes.ts";

const operator = { roles: ["operator"], tenants: "own" } as const;
const JobId = text(140);

export const requestFields = { task: JobTask, ...lossConsentFields };

/** Its id is the volume's. The answer is `{job}`. */
export const RequestVolumeJob = defineCommand({ ...operator, type: "RequestVolumeJob", id: VolumeId, fields: requestFields });
export const CancelVolumeJob = defineCommand({ ...operator, type: "CancelVolumeJob", id: JobId, fields: {} });
export const ReportVolumeJob = defineCommand({
  type: "ReportVolumeJob",
  roles: ["agent"],
  id: JobId,
  fields: { stamp: Stamp, state: JobReport },
});
/** Takes the next step for one volume. It is planned inside the command, so it rests on no earlier read. */
export const ReviewVolumeJobs = defineCommand({ type: "ReviewVolumeJobs", roles: ["member"], id: text(128), fields: {} });
/** `bids`: the nodes' answers, unchecked. */
export const AssignVolumeJob = defineCommand({
  type: "AssignVolumeJob",
  roles: ["member"],
  id: JobId,
  fields: { bids: Schema.Record(Schema.String, Schema.Unknown) },
});
