/** The audit events of shells, commands and copies in a workload's instances. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, diagnostic, hex, MemberId, NodeName, text, Timestamp } from "../../kernel/fields.ts";

export const opening = {
  by: text(128),
  kind: Schema.Literals(["shell", "exec", "upload", "download", "console", "forward"]),
  /** The program, the path or the port's name. Never arguments: they may be secret, and viewers read the log. */
  target: diagnostic(500),
  node: NodeName,
  placement: text(200),
  /** The client's IP address, and the member that it is connected to. */
  address: text(64),
  member: MemberId,
  session: hex(12, 12),
  /** By the member's clock, if it was opened without a leader and is recorded late. */
  openedAt: Schema.optionalKey(Timestamp),
};

/** `code` is null when the stream ended before the command. */
export const closing = { code: Schema.NullOr(between(0, 255)), session: opening.session };

export const AccessOpened = defineEvent({ type: "AccessOpened", fields: opening });
export const AccessClosed = defineEvent({ type: "AccessClosed", fields: { by: opening.by, ...closing } });

export const accessEvents = [AccessOpened, AccessClosed];
export type AccessEvent = EventOf<(typeof accessEvents)[number]>;
