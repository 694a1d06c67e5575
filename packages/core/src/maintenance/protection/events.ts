import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Timestamp } from "../../kernel/fields.ts";
import { OperationId } from "../operation/events.ts";

/** The id is the node's name. A second one moves the end. */
export const ProtectionBegun = defineEvent({
  type: "ProtectionBegun",
  fields: { operation: OperationId, until: Timestamp },
});
export const ProtectionEnded = defineEvent({ type: "ProtectionEnded", fields: {} });

export const protectionEvents = [ProtectionBegun, ProtectionEnded];
export type ProtectionEvent = EventOf<(typeof protectionEvents)[number]>;
