import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { Index, NodeName, text } from "../../kernel/fields.ts";
import { Copy, Fault, Folders, PromotionEpoch } from "./events.ts";

const Failed = Schema.Struct({ fault: Fault });
/** Of a node that has carried out the order of this index. `unpacked` answers a promotion. */
const HolderReport = Schema.Struct({
  index: Index,
  leftovers: Folders,
  unpacked: Schema.optionalKey(Schema.Union([Schema.Literal(true), Failed])),
});
export type HolderReport = typeof HolderReport.Type;

/** `deleted`: the index of the order that the node has carried out. `promoted`: of a promotion that its view does not know. */
export const ReportVolume = defineCommand({
  type: "ReportVolume",
  roles: ["agent"],
  id: text(128),
  fields: {
    stamp: Stamp,
    state: Schema.Union([Schema.Struct({ deleted: Index }), Schema.Struct({ promoted: PromotionEpoch }), HolderReport]),
  },
});
/** Its instance starts with an empty one next time, on any node. */
export const DeleteVolume = defineCommand({
  type: "DeleteVolume",
  roles: ["operator"],
  tenants: "own",
  id: text(128),
  fields: {},
});
/** `maxLossMs`: the loss that the operator accepts. */
export const PromoteVolume = defineCommand({
  type: "PromoteVolume",
  roles: ["operator"],
  tenants: "own",
  id: text(128),
  fields: { maxLossMs: Index },
});

/** Ends the doubt after a recovery. Only an operator of the cluster may: the other node's data may have been another tenant's. */
export const ChooseVolumeNode = defineCommand({
  type: "ChooseVolumeNode",
  roles: ["operator"],
  id: text(128),
  fields: { node: NodeName },
});

const member = { roles: ["member"], id: text(128) } as const;

export const ReviewReplica = defineCommand({ ...member, type: "ReviewReplica", fields: {} });
/** `bids`: the nodes' answers, unchecked. */
export const AssignReplica = defineCommand({
  ...member,
  type: "AssignReplica",
  fields: { bids: Schema.Record(Schema.String, Schema.Unknown) },
});
export const RecordVolumeCopy = defineCommand({
  ...member,
  type: "RecordVolumeCopy",
  fields: { index: Index, outcome: Schema.Union([Copy, Failed]) },
});
