/** What can be asked about a rotation of the cluster secret. */
import { defineCommand } from "../../kernel/define.ts";
import { Index, matching } from "../../kernel/fields.ts";
import { Ca, PhaseName, receiptFields, startFields } from "./events.ts";

const id = matching(/^current$/, '"current"');

/** `POST /v1/rotation` computes both CAs. Refused: `conflict` (one is running, or the CA was in use before). */
export const StartRotation = defineCommand({ type: "StartRotation", roles: ["operator"], id, fields: startFields });

/** An operator may end it at any time, a member when its time is over. Refused: `conflict`. */
export const EndRotationOverlap = defineCommand({ type: "EndRotationOverlap", roles: ["operator", "member"], id, fields: {} });

/** Does nothing unless the rotation is in the phase `from` and nobody holds it up. */
export const AdvanceRotation = defineCommand({
  type: "AdvanceRotation",
  roles: ["member"],
  id,
  fields: { number: Index, from: PhaseName },
});

/** Refused: `conflict` (the new CA signs already). */
export const AbortRotation = defineCommand({ type: "AbortRotation", roles: ["operator"], id, fields: {} });

/** From a member that has the key of the CA `pin` and no other. Does nothing unless `isBeyondReach`. */
export const AbandonRotation = defineCommand({
  type: "AbandonRotation",
  roles: ["member"],
  id,
  fields: { number: Index, pin: Ca.fields.pin },
});

export const RecordRotationReceipt = defineCommand({
  type: "RecordRotationReceipt",
  roles: ["member"],
  id: matching(/^(?:member|agent|person):[\w.@-]{1,64}$/, "member:NAME, agent:NAME or person:NAME"),
  fields: receiptFields,
});
