import * as Schema from "effect/Schema";
import { Because } from "../levels/events.ts";
import { FenceLevelType } from "../../cluster/fence-levels/levels.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { diagnostic, Index, Timestamp } from "../../kernel/fields.ts";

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
  type: "FenceRequested",
  fields: { cause: Cause, because: Because, incarnation: Schema.NullOr(Index), notBefore: Timestamp },
});
export const FenceHeld = defineEvent({ type: "FenceHeld", fields: { hold: Hold, evidence: Evidence } });
export const FenceResumed = defineEvent({ type: "FenceResumed", fields: { notBefore: Timestamp } });
/** `position`: among the node's levels, from 0. */
export const FenceLevelStarted = defineEvent({
  type: "FenceLevelStarted",
  fields: { step: Index, position: Index, level: FenceLevelType },
});
export const FencePowerOffOrdered = defineEvent({ type: "FencePowerOffOrdered", fields: { evidence: Evidence } });
/** The fence device has read "off" once. A proof takes a second reading. */
export const FenceReadOff = defineEvent({ type: "FenceReadOff", fields: { evidence: Evidence } });
export const FenceLevelFailed = defineEvent({
  type: "FenceLevelFailed",
  fields: { level: FenceLevelType, evidence: Evidence },
});
export const FenceUnproven = defineEvent({ type: "FenceUnproven", fields: { notBefore: Timestamp } });
export const FenceProven = defineEvent({ type: "FenceProven", fields: { by: Prover, evidence: Evidence } });
/** An operator has stated that the fenced host can never start its work again. */
export const FenceHostWiped = defineEvent({ type: "FenceHostWiped", fields: { because: Because } });
export const FenceCancelled = defineEvent({ type: "FenceCancelled", fields: { because: Because } });
export const FenceClosed = defineEvent({ type: "FenceClosed", fields: { why: Closure } });
export const FenceForgotten = defineEvent({ type: "FenceForgotten", fields: {} });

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
