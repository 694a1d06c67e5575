/** The events of a live migration. Its id is that of its operation. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, diagnostic, hex, Index, jsonSchema, listOf, NodeName, text } from "../../kernel/fields.ts";
import { publicField } from "../../kernel/private-fields.ts";
import { KeepMs } from "../volume/events.ts";
import { wonFields } from "../../workloads/auction/events.ts";
import { madeFields } from "../../workloads/placement/events.ts";
import { Machine } from "../../workloads/placement/report.ts";
import { VolumeDriver, VolumeLocation } from "../../workloads/spec/spec.ts";
import { factsBytesMax, receiptStates } from "./protocol.ts";

const optional = Schema.optionalKey;

export const Why = diagnostic(500);
export const Role = Schema.Literals(["source", "target"]);
export type Role = typeof Role.Type;

export const Limits = Schema.Struct({
  pauseMs: between(10, 60_000),
  bytesPerSecond: Schema.NullOr(between(64 * 1024, Number.MAX_SAFE_INTEGER)),
  verify: optional(Schema.Literal(true)),
  keepMs: optional(KeepMs),
});

export const Progress = Schema.Struct({
  stage: Schema.Literals(["disks", "checksums", "memory"]),
  totalBytes: Index,
  remainingBytes: Index,
  bytesPerSecond: Index,
  throttlePercent: between(0, 100),
});

export const Route = Schema.Literals(["direct", "members"]);

/** A `MigrationReceipt`. */
export const Receipt = Schema.Struct({
  state: Schema.Literals(receiptStates),
  why: optional(text(500)),
  progress: optional(Progress),
  facts: optional(publicField(jsonSchema(factsBytesMax, 8))),
  digest: optional(hex(64, 64)),
  pauseMs: optional(Index),
  route: optional(Route),
});
export type Receipt = typeof Receipt.Type;

const Party = Schema.Struct({ node: NodeName, incarnation: Index, key: text(64), placement: text(128) });

/** The target has won the auction, and holds the room from now on. The commit writes `auction` and `placement` as events of their own. */
export const MigrationBegun = defineEvent({
  type: "MigrationBegun",
  fields: {
    source: Party,
    target: Party,
    auction: Schema.Struct(wonFields),
    placement: Schema.Struct(madeFields),
    machine: Machine,
    /** Those on the source's own storage, and what they take of a node's disk. */
    volumes: listOf(Schema.Struct({ id: text(200), driver: VolumeDriver, location: optional(VolumeLocation) }), 64),
    volumeBytes: Index,
    /** What they take of each storage pool. */
    volumePools: optional(Schema.Record(Schema.String, Index)),
    limits: Limits,
  },
});
export const MigrationReported = defineEvent({
  type: "MigrationReported",
  fields: { role: Role, stamp: Stamp, state: Receipt },
});
/** The target waits for the guest, so the source may send it. */
export const MigrationTransferOrdered = defineEvent({ type: "MigrationTransferOrdered", fields: {} });
/** The same entry ends the source's placement, makes the target's, and moves the volumes. */
export const MigrationCommitted = defineEvent({ type: "MigrationCommitted", fields: {} });
export const MigrationAborted = defineEvent({ type: "MigrationAborted", fields: { why: Why } });
/** That node has left the cluster, or another host has its name, so it will never report `released`. */
export const MigrationNodeLeft = defineEvent({ type: "MigrationNodeLeft", fields: { role: Role } });
export const MigrationForgotten = defineEvent({ type: "MigrationForgotten", fields: {} });

export const migrationEvents = [
  MigrationBegun,
  MigrationReported,
  MigrationTransferOrdered,
  MigrationCommitted,
  MigrationAborted,
  MigrationNodeLeft,
  MigrationForgotten,
];
export type MigrationEvent = EventOf<(typeof migrationEvents)[number]>;
