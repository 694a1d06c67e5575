/** The events of a volume's migration. Its id is that of its operation. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, diagnostic, hex, Index, listOf, NodeName, text } from "../../kernel/fields.ts";
import { Bytes, Name, Resources, VolumeStorage } from "../../workloads/spec/spec.ts";
import { moveModes, moveRoles, moveStates } from "./protocol.ts";

const optional = Schema.optionalKey;

const Why = diagnostic(500);
const Role = Schema.Literals(moveRoles);
const Digest = hex(64, 64);

export const Bandwidth = between(64 * 1024, Number.MAX_SAFE_INTEGER);
export const KeepMs = between(0, 30 * 86_400_000);

export const Move = Schema.Struct({
  id: text(200),
  from: VolumeStorage,
  to: VolumeStorage,
  sizeBytes: Bytes,
  /** Feature level 9. */
  isLimited: Schema.optionalKey(Schema.Literal(true)),
  tenant: Schema.NullOr(Name),
  isMachine: Schema.Boolean,
});

export const Progress = Schema.Struct({
  stage: Schema.Literals(["copy", "checksums"]),
  pass: Index,
  totalBytes: Index,
  remainingBytes: Index,
  bytesPerSecond: Index,
});

/** A `SideReceipt`. */
export const Receipt = Schema.Struct({
  state: Schema.Literals(moveStates),
  why: optional(text(500)),
  digest: optional(Digest),
  progress: optional(Progress),
  endpoint: optional(Schema.Struct({ host: text(255), port: between(0, 65_535) })),
});
export type Receipt = typeof Receipt.Type;

const Party = Schema.Struct({ node: NodeName, incarnation: Index, key: text(64) });

/** The target holds room for the volumes from now on, and until the commit for `instance`. */
export const VolumeMigrationBegun = defineEvent({
  type: "VolumeMigrationBegun",
  fields: {
    source: Party,
    target: Party,
    mode: Schema.Literals(moveModes),
    volumes: listOf(Move, 64),
    instance: Resources,
    bytesPerSecond: Schema.NullOr(Bandwidth),
    keepMs: KeepMs,
  },
});
export const VolumeMigrationReported = defineEvent({
  type: "VolumeMigrationReported",
  fields: { role: Role, stamp: Stamp, state: Receipt },
});
/** Most is copied. From now on no placement gets the volumes. */
export const VolumeMigrationStopOrdered = defineEvent({ type: "VolumeMigrationStopOrdered", fields: {} });
/** Nothing writes to the volumes, except a machine whose disk is mirrored. */
export const VolumeMigrationSealOrdered = defineEvent({ type: "VolumeMigrationSealOrdered", fields: {} });
/** The same entry binds the volumes to their copies. */
export const VolumeMigrationCommitted = defineEvent({
  type: "VolumeMigrationCommitted",
  fields: { digest: Digest, generation: Index },
});
export const VolumeMigrationVerified = defineEvent({ type: "VolumeMigrationVerified", fields: {} });
/** The full verification has failed. The source is kept until a person deletes it. */
export const VolumeMigrationDisputed = defineEvent({ type: "VolumeMigrationDisputed", fields: { why: Why } });
export const VolumeMigrationDiscardOrdered = defineEvent({ type: "VolumeMigrationDiscardOrdered", fields: {} });
export const VolumeMigrationAborted = defineEvent({ type: "VolumeMigrationAborted", fields: { why: Why } });
/** That node has left the cluster, or another host has its name, so it will never report `released`. */
export const VolumeMigrationNodeLeft = defineEvent({ type: "VolumeMigrationNodeLeft", fields: { role: Role } });
export const VolumeMigrationForgotten = defineEvent({ type: "VolumeMigrationForgotten", fields: {} });

export const volumeMigrationEvents = [
  VolumeMigrationBegun,
  VolumeMigrationReported,
  VolumeMigrationStopOrdered,
  VolumeMigrationSealOrdered,
  VolumeMigrationCommitted,
  VolumeMigrationVerified,
  VolumeMigrationDisputed,
  VolumeMigrationDiscardOrdered,
  VolumeMigrationAborted,
  VolumeMigrationNodeLeft,
  VolumeMigrationForgotten,
];
export type VolumeMigrationEvent = EventOf<(typeof volumeMigrationEvents)[number]>;
