/** The events of rollouts, of each node's system, and of pins. */

import * as Schema from "effect/Schema";
import { Reason, Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, matching, text, Timestamp } from "../../kernel/fields.ts";
import { digestPattern } from "../../workloads/artifact/names.ts";
import { Digest, operationEnds, OperationId, outcomes, Why } from "../operation/events.ts";
import { SystemId, SystemReport } from "./protocol.ts";

export const Direction = Schema.Literals(["forward", "back"]);
export type Direction = typeof Direction.Type;

/** The id of these is the host deployment's name. A person has applied it as it is at `revision`, and so asked for a rollout. */
export const RolloutRequested = defineEvent({ type: "RolloutRequested", fields: { revision: Digest } });
/** No node needs a change now. */
export const RolloutSatisfied = defineEvent({ type: "RolloutSatisfied", fields: { revision: Digest } });
/** `system` is the deployment's. With `back` it is the one that nodes leave. */
export const RolloutStarted = defineEvent({
  type: "RolloutStarted",
  fields: {
    revision: Digest,
    operation: OperationId,
    direction: Direction,
    system: SystemId,
    label: text(256),
    total: Index,
    by: text(200),
  },
});
/** How its operation has ended, kept for longer than the operation's rows. Null: it was resumed. */
export const RolloutRecorded = defineEvent({
  type: "RolloutRecorded",
  fields: { operation: OperationId, end: Schema.NullOr(Schema.Literals(operationEnds)), done: Index, why: Why },
});
export const RolloutForgotten = defineEvent({ type: "RolloutForgotten", fields: {} });

export const rolloutEvents = [RolloutRequested, RolloutSatisfied, RolloutStarted, RolloutRecorded, RolloutForgotten];
export type RolloutEvent = EventOf<(typeof rolloutEvents)[number]>;

/** The id of these is the node's name. */
export const NodeSystemAssigned = defineEvent({
  type: "NodeSystemAssigned",
  fields: { deployment: text(63), incarnation: Index },
});
export const NodeSystemReported = defineEvent({
  type: "NodeSystemReported",
  fields: { stamp: Stamp, report: SystemReport },
});
/** Unconfirmed at `until`, the node goes back by itself. */
export const NodeTrialBegun = defineEvent({ type: "NodeTrialBegun", fields: { system: SystemId, until: Timestamp } });
/** Its part in a rollout has ended. */
export const NodeSystemSettled = defineEvent({
  type: "NodeSystemSettled",
  fields: { system: SystemId, operation: OperationId, outcome: Schema.Literals(outcomes) },
});
export const NodeSystemReleased = defineEvent({ type: "NodeSystemReleased", fields: {} });

export const nodeSystemEvents = [NodeSystemAssigned, NodeSystemReported, NodeTrialBegun, NodeSystemSettled, NodeSystemReleased];
export type NodeSystemEvent = EventOf<(typeof nodeSystemEvents)[number]>;

export const Pin = Schema.Struct({
  /** The image that the node should run. Null: it stays on what it runs. */
  artifact: Schema.NullOr(matching(digestPattern, "sha256: and 64 hex digits")),
  by: text(200),
  reason: Reason,
});
export type Pin = typeof Pin.Type;

export const NodePinned = defineEvent({ type: "NodePinned", fields: { pin: Pin } });
export const NodeUnpinned = defineEvent({ type: "NodeUnpinned", fields: {} });

export const pinEvents = [NodePinned, NodeUnpinned];
export type PinEvent = EventOf<(typeof pinEvents)[number]>;
