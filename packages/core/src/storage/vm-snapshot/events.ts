import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Timestamp } from "../../kernel/fields.ts";
import { Name, Template } from "../../workloads/spec/spec.ts";
import { Disks, VmCapture } from "../job/shapes.ts";

/** Each of the disks has a snapshot of this name and time in its catalog. */
export const VmSnapshotTaken = defineEvent({
  type: "VmSnapshotTaken",
  fields: {
    takenAt: Timestamp,
    tenant: Schema.NullOr(Name),
    disks: Disks,
    template: Template,
    capture: VmCapture,
    isTemplate: Schema.optionalKey(Schema.Literal(true)),
  },
});
/** From now on some of the disks may be reverted, and others not. */
export const VmRevertBegun = defineEvent({ type: "VmRevertBegun", fields: {} });
/** All disks are of one moment again. */
export const VmRevertEnded = defineEvent({ type: "VmRevertEnded", fields: {} });
export const VmSnapshotForgotten = defineEvent({ type: "VmSnapshotForgotten", fields: {} });

export const vmSnapshotEvents = [VmSnapshotTaken, VmRevertBegun, VmRevertEnded, VmSnapshotForgotten];
export type VmSnapshotEvent = EventOf<(typeof vmSnapshotEvents)[number]>;
