import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Timestamp } from "../../kernel/fields.ts";
import { Name, Template } from "../../workloads/spec/spec.ts";
import { Disks, VmCapture } from "../job/shapes.ts";

const first = { v: 1, level: 6 } as const;

/** Each of the disks has a snapshot of this name and time in its catalog. `isTemplate` is of feature level 7. */
export const VmSnapshotTaken = defineEvent({
  ...first,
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
export const VmRevertBegun = defineEvent({ ...first, type: "VmRevertBegun", fields: {} });
/** All disks are of one moment again. */
export const VmRevertEnded = defineEvent({ ...first, type: "VmRevertEnded", fields: {} });
export const VmSnapshotForgotten = defineEvent({ ...first, type: "VmSnapshotForgotten", fields: {} });

export const vmSnapshotEvents = [VmSnapshotTaken, VmRevertBegun, VmRevertEnded, VmSnapshotForgotten];
export type VmSnapshotEvent = EventOf<(typeof vmSnapshotEvents)[number]>;
