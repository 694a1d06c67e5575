import * as Schema from "effect/Schema";
import { Because } from "../levels/events.ts";
import { FenceLevelType } from "../levels/levels.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { diagnostic, Index, Timestamp } from "../../kernel/fields.ts";

const first = { v: 1, level: 3 } as const;

export const Cause = Schema.Literals(["silence", "healing", "operator"]);
export type Cause = typeof Cause.Type;
/** The guards that can hold a fence back: see guards.ts. */
export const Hold = Schema.Literals(["lock", "quorum", "boot", "recovery", "maintenance", "stay", "pool"]);
export type Hold = typeof Hold.Type;
export const Prover = Schema.Literals([...FenceLevelType.literals, "operator"]);
export const Closure = Schema.Literals(["returned", "replaced", "unneeded", "recovered"]);
/** For people: who was asked, and what it said. It never holds a secret. */
export const Evidence = diagnostic(500);

/** `incarnation`: of the agent; null for a member without one. */
export const FenceRequested = defineEvent({
  ...first,
  type: "FenceRequested",
  fields: { cause: Cause, because: Because, incarnation: Schema.NullOr(Index), notBefore: Timestamp },
});
export const FenceHeld = defineEvent({ ...first, type: "FenceHeld", fields: { hold: Hold, evidence: Evidence } });
export const FenceResumed = defineEvent({ ...first, type: "FenceResumed", fields: { notBefore: Timestamp } });
/** `position`: among the node's levels, from 0. */
export const FenceLevelStarted = defineEvent({
  ...first,
  type: "FenceLevelStarted",
  fields: { step: Index, position: Index, level: FenceLevelType },
});
export const FencePowerOffOrdered = defineEvent({ ...first, type: "FencePowerOffOrdered", fields: { evidence: Evidence } });
/** The fence device has read "off" once. A proof takes a second reading. */
export const FenceReadOff = defineEvent({ ...first, type: "FenceReadOff", fields: { evidence: Evidence } });
export const FenceLevelFailed = defineEvent({
  ...first,
  type: "FenceLevelFailed",
  fields: { level: FenceLevelType, evidence: Evidence },
});
export const FenceUnproven = defineEvent({ ...first, type: "FenceUnproven", fields: { notBefore: Timestamp } });
export const FenceProven = defineEvent({ ...first, type: "FenceProven", fields: { by: Prover, evidence: Evidence } });
/** An operator has stated that the fenced host can never start its work again. */
export const FenceHostWiped = defineEvent({ v: 1, level: 7, type: "FenceHostWiped", fields: { because: Because } });
export const FenceCancelled = defineEvent({ ...first, type: "FenceCancelled", fields: { because: Because } });
export const FenceClosed = defineEvent({ ...first, type: "FenceClosed", fields: { why: Closure } });
export const FenceForgotten = defineEvent({ ...first, type: "FenceForgotten", fields: {} });

export const fenceEvents = [
  FenceRequested,
  FenceHeld,
  FenceResumed,
  FenceLevelStarted,
  FencePowerOffOrdered,
  FenceReadOff,
  FenceLevelFailed,
  FenceUnproven,
  FenceProven,
  FenceHostWiped,
  FenceCancelled,
  FenceClosed,
  FenceForgotten,
];
export type FenceEvent = EventOf<(typeof fenceEvents)[number]>;
