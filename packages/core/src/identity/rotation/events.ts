/** What happens in a rotation. The log holds certificates of CAs, and nothing from which a secret or a private key follows. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, hex, Index, listOf, text } from "../../kernel/fields.ts";
import { overlapMsMax, phases } from "./transitions.ts";

export const PhaseName = Schema.Literals(phases);
export const Overlap = between(0, overlapMsMax);
/** `pin`: the first 32 digits of the SHA-256 of its public key, as in a join token. `certificate`: PEM. */
export const Ca = Schema.Struct({ pin: hex(32, 32), certificate: text(2_048) });
/** The most holders (holders.ts) that an event or an answer lists by name. */
export const namedMax = 100;

/** `previousKeyId`: what secrets that the old CA seals have as their `keyId`. */
export const startFields = { previous: Ca, previousKeyId: hex(16, 16), next: Ca, overlapMs: Overlap };
export const receiptFields = { number: Index, phase: PhaseName, incarnation: Index };

export const RotationStarted = defineEvent({ type: "RotationStarted", fields: startFields });

/**
 * The overlap is the time that agents and people get to fetch a certificate of the new CA. After it, absent ones no longer delay the
 * rotation.
 */
export const RotationOverlapEnded = defineEvent({ type: "RotationOverlapEnded", fields: {} });

/** `leftBehind`: the first of the `count` agents and people that have no certificate of the new CA. */
export const RotationAdvanced = defineEvent({
  type: "RotationAdvanced",
  fields: { phase: PhaseName, leftBehind: Schema.optionalKey(Schema.Struct({ count: Index, ids: listOf(text(80), namedMax) })) },
});

export const RotationAborted = defineEvent({ type: "RotationAborted", fields: {} });

/** Ends it as `aborted` in any phase: a recovery has left no member that could go on with it. */
export const RotationAbandoned = defineEvent({ type: "RotationAbandoned", fields: {} });

export const rotationEvents = [RotationStarted, RotationOverlapEnded, RotationAdvanced, RotationAborted, RotationAbandoned];
export type RotationEvent = EventOf<(typeof rotationEvents)[number]>;

/** A member has done what the phase asks; an agent or a person has connected with a certificate of the new CA. */
export const RotationReceiptRecorded = defineEvent({ type: "RotationReceiptRecorded", fields: receiptFields });
