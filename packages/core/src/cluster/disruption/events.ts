/** The events of the budget for disruptions of members: see state.ts. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { NodeName, text, Timestamp } from "../../kernel/fields.ts";

export const Purpose = Schema.Literals(["restart", "upgrade", "reboot", "power", "replace", "rotation", "operation", "fence"]);
export type Purpose = typeof Purpose.Type;

export const disruptionFields = {
  purpose: Purpose,
  /** Null: all members, as when a rotation closes their connections. */
  node: Schema.NullOr(NodeName),
  by: text(256),
  /** The disruption ends by itself at this time. By then the quorum rule can see whether the member is back. */
  until: Timestamp,
  /** The start time, by the member's own clock, of the process that is to end. */
  process: Schema.optionalKey(Timestamp),
};

export const DisruptionBegun = defineEvent({ type: "DisruptionBegun", fields: disruptionFields });
export const DisruptionEnded = defineEvent({ type: "DisruptionEnded", fields: {} });

export const disruptionEvents = [DisruptionBegun, DisruptionEnded];
export type DisruptionEvent = EventOf<(typeof disruptionEvents)[number]>;
