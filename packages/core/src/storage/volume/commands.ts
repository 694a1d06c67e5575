/** The commands of volumes. The terms primary, replica and leftovers are explained in decide.ts. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { between, Index, NodeName, text } from "../../kernel/fields.ts";
import { MountOptions, Name, VolumeDriver, VolumeLocation } from "../../workloads/spec/spec.ts";
import { Copy, Fault, Folders, InstanceName, Origin, PromotionEpoch } from "./events.ts";
import { DrbdReport } from "../drbd/events.ts";

const Failed = Schema.Struct({ fault: Fault });
/**
 * A node's report that it has carried out the order with this index. `unpacked` is the replica's result of a promotion.
 * `lacksRoom` answers `Holders.asksForRoom`.
 */
const HolderReport = Schema.Struct({
  index: Index,
  leftovers: Folders,
  unpacked: Schema.optionalKey(Schema.Union([Schema.Literal(true), Failed])),
  lacksRoom: Schema.optionalKey(Schema.Boolean),
});
export type HolderReport = typeof HolderReport.Type;

/** `deleted` is the index of the deletion order that the node has carried out. `promoted` is the epoch of a promotion that its view lacks. */
export const ReportVolume = defineCommand({
  type: "ReportVolume",
  roles: ["agent"],
  id: text(128),
  fields: {
    stamp: Stamp,
    state: Schema.Union([
      Schema.Struct({ deleted: Index }),
      Schema.Struct({ promoted: PromotionEpoch }),
      HolderReport,
      Schema.Struct({ drbd: DrbdReport }),
    ]),
  },
});
/** Deletes the volume's data. At its next start the instance gets an empty volume, on any node. */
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

/**
 * Chooses between two nodes that may each have the newest data after a recovery. A tenant's operator may not: the other node's data may
 * have been another tenant's. Otherwise it chooses the primary among a volume's synchronous copies.
 */
export const ChooseVolumeNode = defineCommand({
  type: "ChooseVolumeNode",
  roles: ["operator"],
  id: text(128),
  fields: { node: NodeName },
});

const own = { roles: ["operator"], tenants: "own", id: Name } as const;

export const growFields = { sizeBytes: between(2 ** 20, 2 ** 50) };
/** Its present size takes back an order that waits. */
export const GrowVolume = defineCommand({ ...own, type: "GrowVolume", fields: growFields });
export const createFields = {
  ...growFields,
  /** It begins as a copy of this snapshot, on the storage and the node of that. */
  from: Schema.optionalKey(Origin),
  /** Default: folder. */
  driver: Schema.optionalKey(VolumeDriver),
  location: Schema.optionalKey(VolumeLocation),
  options: Schema.optionalKey(MountOptions),
  /** Default: the node of its first user. */
  node: Schema.optionalKey(NodeName),
  /** Default: the caller's. */
  tenant: Schema.optionalKey(Name),
};
/** Makes a standalone volume. It changes nothing if that exists as asked. */
export const CreateVolume = defineCommand({ ...own, type: "CreateVolume", fields: createFields });
export const attachFields = { instance: InstanceName };
export const AttachVolume = defineCommand({ ...own, type: "AttachVolume", fields: attachFields });
/** With `instance` it changes nothing unless that one has the volume. `force`: also while the guest has it mounted. */
export const detachFields = { instance: Schema.optionalKey(InstanceName), force: Schema.optionalKey(Schema.Boolean) };
export const DetachVolume = defineCommand({ ...own, type: "DetachVolume", fields: detachFields });

const member = { roles: ["member"], id: text(128) } as const;

/** Takes a standalone volume's next step. `bids`: the nodes' answers to `needs`, unchecked. */
export const PlaceVolume = defineCommand({
  ...member,
  type: "PlaceVolume",
  fields: { needs: Schema.Array(Schema.String), bids: Schema.Record(Schema.String, Schema.Unknown) },
});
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
