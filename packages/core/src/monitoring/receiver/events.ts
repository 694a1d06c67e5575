import * as Schema from "effect/Schema";
import { Array as List, String as Text, Struct } from "effect/Schema";
import { Next } from "../alert/events.ts";
import { Severity } from "../../kernel/finding-shapes.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { diagnostic, Index, Timestamp } from "../../kernel/fields.ts";
import { ReceiverSpec } from "./target.ts";

/** `count` counts subjects. `subjects` and `alerts` are the first few. */
const part = <F extends Schema.Struct.Fields>(fields: F) =>
  Struct({ count: Index, subjects: List(Text), alerts: List(Struct({ id: Text, summary: Text, since: Timestamp, ...fields })) });
/** `alternatives` come from an alert's `detail`, so they are written only with the feature `findings`. */
const Firing = part({ severity: Severity, next: Next, alternatives: Schema.optionalKey(List(Next)) });

/** What a message says of one rule. */
export const Group = Struct({
  rule: Text,
  severity: Severity,
  /** Subjects that fire for this receiver, also those that are acknowledged or silenced. */
  open: Index,
  firing: Firing,
  /** Alerts that an earlier message announced, and that nobody has acknowledged. */
  unanswered: Firing,
  resolved: part({ until: Timestamp }),
});
export type Group = typeof Group.Type;

export const Message = Struct({ cluster: Struct({ name: Text, id: Text }), at: Timestamp, groups: List(Group) });
export type Message = typeof Message.Type;

/** Empty: none. It holds no credentials, and nothing of what a server or a program has answered but its status. */
export const Fault = diagnostic(500);

export const ReceiverSet = defineEvent({ type: "ReceiverSet", fields: { spec: ReceiverSpec } });
export const ReceiverPaused = defineEvent({
  type: "ReceiverPaused",
  fields: { why: Schema.Literals(["operator", "restored"]) },
});
export const ReceiverResumed = defineEvent({ type: "ReceiverResumed", fields: {} });
export const ReceiverRemoved = defineEvent({ type: "ReceiverRemoved", fields: {} });
export const ReceiverTestRequested = defineEvent({ type: "ReceiverTestRequested", fields: {} });
export const ReceiverTested = defineEvent({ type: "ReceiverTested", fields: { fault: Fault } });
/** The outcome of the last attempt or heartbeat. It is recorded only when it differs from the one before. */
export const ReceiverObserved = defineEvent({ type: "ReceiverObserved", fields: { fault: Fault } });
/** Committed before the message is sent. The entry's index goes into the idempotency key. */
export const NotificationOrdered = defineEvent({ type: "NotificationOrdered", fields: { message: Message } });
/** `fault`: some of its addresses were refused. */
export const NotificationDelivered = defineEvent({ type: "NotificationDelivered", fields: { fault: Fault } });
/** The pending message is given up. What it had to tell goes into the next message. */
export const NotificationAbandoned = defineEvent({ type: "NotificationAbandoned", fields: {} });

export const receiverEvents = [
  ReceiverSet,
  ReceiverPaused,
  ReceiverResumed,
  ReceiverRemoved,
  ReceiverTestRequested,
  ReceiverTested,
  ReceiverObserved,
  NotificationOrdered,
  NotificationDelivered,
  NotificationAbandoned,
];
export type ReceiverEvent = EventOf<(typeof receiverEvents)[number]>;
