/** The commands of volumes' migrations. The id is that of the operation: 8 hex digits of the caller's choice. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { hex, NodeName, text } from "../../kernel/fields.ts";
import { consentFields } from "../../cluster/consent/commands.ts";
import { Selection } from "../../workloads/auction/commands.ts";
import { VolumeStorage } from "../../workloads/spec/spec.ts";
import { Bandwidth, KeepMs, Receipt } from "./events.ts";
import { DiskId } from "../../storage/cloud-disk/events.ts";

const id = hex(8, 8);
const optional = Schema.optionalKey;

export const MoveRequest = Schema.Struct({
  volume: text(200),
  /** Only this node is asked. Default: with `storage` the volume's own node, else the best bidder. */
  to: optional(NodeName),
  storage: optional(VolumeStorage),
  /** The instance stops before anything is copied. */
  cold: optional(Schema.Boolean),
  bytesPerSecond: optional(Bandwidth),
  /** How long the source's copy stays after the full verification. */
  keepMs: optional(KeepMs),
});
export type MoveRequest = typeof MoveRequest.Type;

export const MigrateVolume = defineCommand({
  type: "MigrateVolume",
  roles: ["operator"],
  tenants: "own",
  id,
  fields: MoveRequest.fields,
});

export const ChooseVolumeTarget = defineCommand({
  type: "ChooseVolumeTarget",
  roles: ["member"],
  id,
  fields: { selection: Selection, needs: Schema.Array(Schema.String), answers: Schema.Record(Schema.String, Schema.Unknown) },
});

export const ReportVolumeMigration = defineCommand({
  type: "ReportVolumeMigration",
  roles: ["agent"],
  id,
  fields: { stamp: Stamp, state: Schema.Struct({ source: optional(Receipt), target: optional(Receipt) }) },
});

export const ReviewVolumeMigration = defineCommand({ type: "ReviewVolumeMigration", roles: ["member"], id, fields: {} });

/** Deletes the copy that the source has kept, before its time or after a failed verification. */
export const DiscardVolumeSource = defineCommand({ type: "DiscardVolumeSource", roles: ["operator"], id, fields: consentFields });

/** Takes the next step for the volumes of a node that drains. Its id is the node's name. */
export const MoveDrainedVolumes = defineCommand({ type: "MoveDrainedVolumes", roles: ["member"], id: NodeName, fields: {} });

/** Takes the next step of the cloud disks that move with this one. With `isPatient`, a node that has not answered fails no search. */
export const MoveCloudDisks = defineCommand({
  type: "MoveCloudDisks",
  roles: ["member"],
  id: DiskId,
  fields: {
    needs: Schema.Array(Schema.String),
    answers: Schema.Record(Schema.String, Schema.Unknown),
    isPatient: Schema.Boolean,
  },
});
