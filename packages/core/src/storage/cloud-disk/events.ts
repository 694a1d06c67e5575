/** The events of a cloud disk. Each call to the vendor has an intent before it, and a receipt after it. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { Index, listOf, matching, NodeName, text } from "../../kernel/fields.ts";
import { cloudDiskStates } from "./order.ts";

const level = levelFor("cloudDisks");

/** It is part of the disk's name at the vendor, so the cluster never uses one twice. */
export const DiskId = matching(/^disk-[\da-z]{4,16}$/, "a cloud disk's id, such as disk-3f9a01c2");
export const Fault = text(1_024);
export const Machine = text(512);
export const Devices = listOf(text(256), 4);

/** The disk at the vendor. `uuid` is that of its file system. */
export const Made = Schema.Struct({ ref: text(512), zone: text(64), kind: text(64), sizeGiB: Index, uuid: text(36) });
export type Made = typeof Made.Type;

export const Report = Schema.Struct({
  round: Schema.Struct({ generation: Index, index: Index }),
  state: Schema.Literals(cloudDiskStates),
  usage: Schema.optionalKey(Schema.Struct({ usedBytes: Index, totalBytes: Index, isEmpty: Schema.Boolean })),
  fault: Schema.NullOr(text(500)),
});

/** `owner` is the application, or else the workload or volume, for which the disk is made. The disk is made beside the machine of `node`. */
export const CloudDiskOrdered = defineEvent({
  type: "CloudDiskOrdered",
  level,
  fields: { owner: text(128), node: NodeName, sizeGiB: Index },
});
export const CloudDiskMade = defineEvent({ type: "CloudDiskMade", level, fields: Made.fields });
/** A disk with a file system, which a backup names. It has no node until it is assigned. */
export const CloudDiskAdopted = defineEvent({ type: "CloudDiskAdopted", level, fields: { ...Made.fields, owner: text(128) } });
/** The node that is to have the disk. Its volumes move in the same entry. */
export const CloudDiskAssigned = defineEvent({ type: "CloudDiskAssigned", level, fields: { node: NodeName } });
/** A node has room for the disk's users. They stop next, and the disk is then assigned to it. */
export const CloudDiskMovePlanned = defineEvent({ type: "CloudDiskMovePlanned", level, fields: { node: NodeName } });
/** No node can take the disk, or with null: it no longer looks for one. Either ends a planned move. */
export const CloudDiskMoveDelayed = defineEvent({ type: "CloudDiskMoveDelayed", level, fields: { why: Schema.NullOr(Fault) } });
export const CloudDiskAttachOrdered = defineEvent({
  type: "CloudDiskAttachOrdered",
  level,
  fields: { node: NodeName, incarnation: Index, machine: Machine, generation: Index },
});
export const CloudDiskAttached = defineEvent({ type: "CloudDiskAttached", level, fields: { devices: Devices } });
export const CloudDiskFormatted = defineEvent({ type: "CloudDiskFormatted", level, fields: { generation: Index } });
export const CloudDiskReported = defineEvent({ type: "CloudDiskReported", level, fields: { stamp: Stamp, state: Report } });
export const CloudDiskReleaseOrdered = defineEvent({ type: "CloudDiskReleaseOrdered", level, fields: { generation: Index } });
/** The node has unmounted the disk, never had it, or is proven off. */
export const CloudDiskDetachOrdered = defineEvent({ type: "CloudDiskDetachOrdered", level, fields: {} });
export const CloudDiskDetached = defineEvent({ type: "CloudDiskDetached", level, fields: {} });
export const CloudDiskGrowOrdered = defineEvent({ type: "CloudDiskGrowOrdered", level, fields: { sizeGiB: Index } });
export const CloudDiskGrown = defineEvent({ type: "CloudDiskGrown", level, fields: { sizeGiB: Index } });
/** Why the last call to the vendor failed. It is repeated. */
export const CloudDiskCallFailed = defineEvent({ type: "CloudDiskCallFailed", level, fields: { fault: Fault } });
/** The vendor has no such disk any more, so its data is lost. */
export const CloudDiskLost = defineEvent({ type: "CloudDiskLost", level, fields: {} });
export const CloudDiskDeletionOrdered = defineEvent({ type: "CloudDiskDeletionOrdered", level, fields: {} });
export const CloudDiskDeleted = defineEvent({ type: "CloudDiskDeleted", level, fields: {} });

export const cloudDiskEvents = [
  CloudDiskOrdered,
  CloudDiskMade,
  CloudDiskAdopted,
  CloudDiskAssigned,
  CloudDiskMovePlanned,
  CloudDiskMoveDelayed,
  CloudDiskAttachOrdered,
  CloudDiskAttached,
  CloudDiskFormatted,
  CloudDiskReported,
  CloudDiskReleaseOrdered,
  CloudDiskDetachOrdered,
  CloudDiskDetached,
  CloudDiskGrowOrdered,
  CloudDiskGrown,
  CloudDiskCallFailed,
  CloudDiskLost,
  CloudDiskDeletionOrdered,
  CloudDiskDeleted,
];
export type CloudDiskEvent = EventOf<(typeof cloudDiskEvents)[number]>;
