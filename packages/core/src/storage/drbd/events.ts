/** The events of the noun `volume` about its DRBD copies (docs/internals/storage.md). */
import * as Schema from "effect/Schema";
import { IpAddress, Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, Index, listOf, NodeName, text } from "../../kernel/fields.ts";
import { copiesMax, copyStates, diskStates, linkStates } from "./order.ts";

const node = NodeName;
const Host = { incarnation: Index, address: IpAddress };

/** DRBD's own bounds of a rate are 250 KiB/s and 4 GiB/s. */
export const SyncLimits = Schema.Struct({ bytesPerSecond: between(250 * 1_024, 2 ** 32), maxLatencyMs: between(1, 60_000) });

const LinkReport = Schema.Struct({
  node,
  state: Schema.Literals(linkStates),
  percent: Schema.optionalKey(between(0, 100)),
  verified: Schema.optionalKey(Index),
});
export const DrbdReport = Schema.Struct({
  index: Index,
  isPrimary: Schema.Boolean,
  needsToBeAlone: Schema.Boolean,
  disk: Schema.Literals(diskStates),
  type: Schema.NullOr(Schema.Literals(["folder", "device"])),
  links: listOf(LinkReport, 16),
  fault: Schema.NullOr(text(500)),
});

/** The volume's only copy is about to get peers. The host is the primary's. */
export const DrbdConfigured = defineEvent({
  type: "DrbdConfigured",
  fields: { ...Host, port: between(1, 65_535), limits: SyncLimits },
});
export const DrbdCopyAdded = defineEvent({
  type: "DrbdCopyAdded",
  fields: { node, ...Host, slot: between(0, copiesMax - 1), limits: SyncLimits },
});
export const DrbdCopyMarked = defineEvent({
  type: "DrbdCopyMarked",
  fields: { node, state: Schema.Literals(copyStates) },
});
export const DrbdCopyReaddressed = defineEvent({ type: "DrbdCopyReaddressed", fields: { node, address: IpAddress } });
export const DrbdCopyReported = defineEvent({
  type: "DrbdCopyReported",
  fields: { node, stamp: Stamp, state: DrbdReport },
});
export const DrbdVerificationOrdered = defineEvent({ type: "DrbdVerificationOrdered", fields: { node } });
/** Its trial is over. */
export const DrbdCopyAdopted = defineEvent({ type: "DrbdCopyAdopted", fields: { node } });
/** It is deleted or given up. `isLost`: it counted, and nobody has asked for that; its node has left. */
export const DrbdCopyRemoved = defineEvent({
  type: "DrbdCopyRemoved",
  fields: { node, isLost: Schema.optionalKey(Schema.Literal(true)) },
});
export const DrbdHandoverOrdered = defineEvent({
  type: "DrbdHandoverOrdered",
  fields: { to: node, isChosen: Schema.Boolean },
});
export const DrbdHandoverAbandoned = defineEvent({ type: "DrbdHandoverAbandoned", fields: {} });
/** The node is the primary from now on. `isForced`: its copy was not current. */
export const DrbdPromoted = defineEvent({
  type: "DrbdPromoted",
  fields: { node, generation: Index, isForced: Schema.Boolean },
});
export const DrbdSecondPrimaryChanged = defineEvent({
  type: "DrbdSecondPrimaryChanged",
  fields: { node: Schema.NullOr(node) },
});

export const drbdEvents = [
  DrbdConfigured,
  DrbdCopyAdded,
  DrbdCopyMarked,
  DrbdCopyReaddressed,
  DrbdCopyReported,
  DrbdVerificationOrdered,
  DrbdCopyAdopted,
  DrbdCopyRemoved,
  DrbdHandoverOrdered,
  DrbdHandoverAbandoned,
  DrbdPromoted,
  DrbdSecondPrimaryChanged,
];
export type DrbdEvent = EventOf<(typeof drbdEvents)[number]>;
