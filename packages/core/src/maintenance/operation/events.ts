/** The events of an operation, and of its targets: one target is one node's part in it. */

import * as Schema from "effect/Schema";
import { Reason, Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { operatorsMax } from "../../identity/operator/state.ts";
import { diagnostic, hex, Index, jsonSchema, listOf, matching, text, Timestamp, PersonName } from "../../kernel/fields.ts";
import { privateField, publicField } from "../../kernel/private-fields.ts";
import { receiptLimits } from "./agent-order.ts";
import { Policy } from "./policy.ts";

export const OperationId = hex(8, 8);
export const Digest = hex(16, 16);
export const Why = diagnostic(receiptLimits.whyChars);
/** The name of a kind or of a step. */
export const Word = matching(/^[a-z][a-z-]{0,31}$/, "1 to 32 lower-case letters and hyphens");
export const specBytesMax = 128 * 1024;
export const paramsBytesMax = 4_096;
export const instancesMax = 200;

/** `failed`: the target that stopped it was not changed. */
export const operationEnds = ["completed", "cancelled", "rolled-back", "failed", "needs-operator"] as const;
export type OperationEnd = (typeof operationEnds)[number];

export const OperationRequested = defineEvent({
  type: "OperationRequested",
  fields: {
    kind: Word,
    title: text(200),
    spec: privateField("operationSpec", jsonSchema(specBytesMax, 16)),
    policy: Policy,
    /** Identifies the plan: kind, spec, policy and waves. An approval must name it. */
    digest: Digest,
    /** How many targets each wave has. */
    waves: listOf(Index, 20),
    /** The things that it holds in place of its targets' nodes. */
    holds: Schema.optionalKey(listOf(text(256), 64)),
    /** Where two people must approve: how often each operator's name has been given access so far. */
    issues: Schema.optionalKey(listOf(Schema.Struct({ name: PersonName, issue: Index }), operatorsMax)),
    reason: Reason,
  },
});
/** With `isFirst`, a second person has yet to approve. `issue` is that of the first one's access, unless the request's entry holds this. */
export const OperationApproved = defineEvent({
  type: "OperationApproved",
  fields: { digest: Digest, isFirst: Schema.optionalKey(Schema.Literal(true)), issue: Schema.optionalKey(Index) },
});
export const OperationPaused = defineEvent({ type: "OperationPaused", fields: { reason: Reason } });
/** Ends a pause. After a failure it opens the operation again, which takes its holds again. */
export const OperationResumed = defineEvent({
  type: "OperationResumed",
  fields: { maxUnavailable: Policy.fields.maxUnavailable },
});
/** No maintenance window is open before `until`. */
export const OperationDeferred = defineEvent({ type: "OperationDeferred", fields: { until: Timestamp } });
export const OperationSoakBegun = defineEvent({ type: "OperationSoakBegun", fields: { until: Timestamp } });
/**
 * With `needsCanary`, no node has proven the change yet, so one target goes ahead and soaks. After that the same wave begins again without
 * it.
 */
export const OperationWaveBegun = defineEvent({
  type: "OperationWaveBegun",
  fields: { wave: Index, needsCanary: Schema.optionalKey(Schema.Boolean) },
});
/** No further target begins. */
export const OperationStopped = defineEvent({
  type: "OperationStopped",
  fields: { as: Schema.Literals(["failed", "cancelled"]), why: Why },
});
/** No target is under way any more. The operation releases its nodes to other operations. */
export const OperationEnded = defineEvent({
  type: "OperationEnded",
  fields: { as: Schema.Literals(operationEnds), keptUntil: Timestamp },
});
export const OperationForgotten = defineEvent({ type: "OperationForgotten", fields: {} });

export const operationEvents = [
  OperationRequested,
  OperationApproved,
  OperationPaused,
  OperationResumed,
  OperationDeferred,
  OperationSoakBegun,
  OperationWaveBegun,
  OperationStopped,
  OperationEnded,
  OperationForgotten,
];
export type OperationEvent = EventOf<(typeof operationEvents)[number]>;

/** `failed`: nothing was changed. `needs-operator`: the node stays as it is, and drained. */
export const outcomes = ["done", "skipped", "failed", "rolled-back", "needs-operator"] as const;
export type Outcome = (typeof outcomes)[number];

export const reportFields = {
  outcome: Schema.Literals(["working", "done", "failed"]),
  why: Schema.optionalKey(Why),
  progress: Schema.optionalKey(Schema.Struct({ done: Index, total: Index })),
  facts: Schema.optionalKey(publicField(jsonSchema(receiptLimits.factsBytes, 16))),
  /** A host's journal holds whatever its programs print, secrets included. */
  evidence: Schema.optionalKey(
    listOf(
      Schema.Struct({ title: text(receiptLimits.titleChars), text: privateField("text", text(receiptLimits.textChars)) }),
      receiptLimits.evidence,
    ),
  ),
};

/** The id of a target is OPERATION/NODE. One entry holds up to 5,000 of these events, so defaults are left out. */
export const TargetPlanned = defineEvent({
  type: "TargetPlanned",
  fields: {
    wave: Index,
    /** Its place in the operation's order. */
    rank: Index,
    /** That of the node's agent, so that a later host of the same name gets no order. */
    incarnation: Index,
    /** The number of its failure domain. Default: 0. */
    domain: Schema.optionalKey(Index),
    params: Schema.optionalKey(publicField(jsonSchema(paramsBytesMax, 16))),
    /** Its operation holds things, and leaves the node to others. */
    sharesNode: Schema.optionalKey(Schema.Literal(true)),
  },
});
/** A step begins. This is committed before the node gets the step's order. `TargetRow` explains the fields. */
export const TargetStepBegun = defineEvent({
  type: "TargetStepBegun",
  fields: {
    step: Word,
    state: Schema.Literals(["preparing", "active"]),
    until: Timestamp,
    boot: text(64),
    isDown: Schema.Boolean,
    hasChanged: Schema.Boolean,
    hasOrder: Schema.Boolean,
    undrains: Schema.optionalKey(Schema.Boolean),
    instances: Schema.optionalKey(listOf(text(200), instancesMax)),
  },
});
export const TargetReported = defineEvent({ type: "TargetReported", fields: { stamp: Stamp, ...reportFields } });
export const TargetPrepared = defineEvent({ type: "TargetPrepared", fields: {} });
/** The target's step is called off before it has changed the node. The target waits for its turn again. */
export const TargetInterrupted = defineEvent({ type: "TargetInterrupted", fields: {} });
/** It has failed before its commit point. Its way back must begin by `until`. */
export const TargetTurnedBack = defineEvent({ type: "TargetTurnedBack", fields: { why: Why, until: Timestamp } });
export const TargetEnded = defineEvent({
  type: "TargetEnded",
  fields: { outcome: Schema.Literals(outcomes), why: Why },
});
export const TargetRetried = defineEvent({ type: "TargetRetried", fields: {} });
export const TargetForgotten = defineEvent({ type: "TargetForgotten", fields: {} });

export const targetEvents = [
  TargetPlanned,
  TargetStepBegun,
  TargetReported,
  TargetPrepared,
  TargetInterrupted,
  TargetTurnedBack,
  TargetEnded,
  TargetRetried,
  TargetForgotten,
];
export type TargetEvent = EventOf<(typeof targetEvents)[number]>;
