import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../kernel/define.ts";
import { NodeName } from "../kernel/fields.ts";
import { Bytes, Name, VolumeDriver } from "../workload-spec/spec.ts";

const first = { v: 1, level: 3 } as const;

export const Binding = Schema.Struct({ node: NodeName, driver: VolumeDriver, sizeBytes: Bytes, tenant: Schema.NullOr(Name) });
export type Binding = typeof Binding.Type;

export const VolumeBound = defineEvent({ ...first, type: "VolumeBound", fields: Binding.fields });
/** An instance has run with it. From now on a node that lacks its data does not make it anew. */
export const VolumeUsed = defineEvent({ ...first, type: "VolumeUsed", fields: {} });
export const VolumeDeletionOrdered = defineEvent({ ...first, type: "VolumeDeletionOrdered", fields: {} });
export const VolumeDeleted = defineEvent({ ...first, type: "VolumeDeleted", fields: {} });
/** The row goes and no data is touched: it was never used, or was to be deleted and its node is gone. */
export const VolumeReleased = defineEvent({ ...first, type: "VolumeReleased", fields: {} });

export const volumeEvents = [VolumeBound, VolumeUsed, VolumeDeletionOrdered, VolumeDeleted, VolumeReleased];
export type VolumeEvent = EventOf<(typeof volumeEvents)[number]>;
