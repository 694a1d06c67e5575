/** The commands about a cloud disk. The leader's executor submits a receipt after each call to the vendor. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { diagnostic, Index } from "../../kernel/fields.ts";
import { Devices, DiskId, Machine, Made, Report } from "./events.ts";

const member = { roles: ["member"], id: DiskId } as const;

/** `round` is the index of the attachment's round, so that a late receipt does not count for a later attachment. */
const Outcome = Schema.Union([
  Schema.Struct({ is: Schema.Literal("made"), ...Made.fields }),
  Schema.Struct({ is: Schema.Literal("attached"), round: Index, devices: Devices }),
  // The attachment failed, because this machine has the disk.
  Schema.Struct({ is: Schema.Literal("elsewhere"), round: Index, machine: Machine }),
  Schema.Struct({ is: Schema.Literal("detached"), round: Index }),
  Schema.Struct({ is: Schema.Literal("grown"), sizeGiB: Index }),
  Schema.Struct({ is: Schema.Literal("absent") }),
]);
export type CallOutcome = typeof Outcome.Type;

export const RecordCloudDisk = defineCommand({ ...member, type: "RecordCloudDisk", fields: { outcome: Outcome } });
export const RecordCloudDiskFault = defineCommand({
  ...member,
  type: "RecordCloudDiskFault",
  fields: { fault: diagnostic(1_024) },
});
export const ReviewCloudDisk = defineCommand({ ...member, type: "ReviewCloudDisk", fields: {} });
export const ReportCloudDisk = defineCommand({
  type: "ReportCloudDisk",
  roles: ["agent"],
  id: DiskId,
  fields: { stamp: Stamp, state: Report },
});
