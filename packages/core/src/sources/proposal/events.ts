import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { hex, Index, listOf, text, Timestamp } from "../../kernel/fields.ts";
import { privateField } from "../../kernel/private-fields.ts";
import { ApplyRequest } from "../apply/commands.ts";
import { AccessScope } from "../../identity/scope/shapes.ts";

export const ProposalReason = text(2_000);

/** A person must be able to read the whole plan. */
export const proposedChangesMax = 20;

/** What stays known of a change when its plan can no longer be made. */
export const ProposedChange = Schema.Struct({ kind: Schema.String, name: Schema.String, action: Schema.String });
export type ProposedChange = typeof ProposedChange.Type;

/** It is a digest of private values too, against which a viewer could try guesses. */
const ProposalRevision = privateField("text", hex(16, 16));

/** The entry's actor is the author. */
export const ProposalSubmitted = defineEvent({
  type: "ProposalSubmitted",
  fields: {
    reason: ProposalReason,
    expires: Timestamp,
    revision: ProposalRevision,
    /** Of the author's access file. */
    issue: Index,
    /** The author's. A login's own record of it ends before the proposal does. */
    scope: Schema.optionalKey(AccessScope),
    /** By which the author has logged in, if it is a job. */
    trustRule: Schema.optionalKey(Schema.String),
    changes: listOf(ProposedChange, proposedChangesMax),
    request: ApplyRequest,
  },
});

/** The entry's actor has approved, and its other events are the plan's. It repeats the author, so that this one entry names both. */
export const ProposalApproved = defineEvent({
  type: "ProposalApproved",
  fields: { author: Schema.String, revision: ProposalRevision },
});

export const ProposalRejected = defineEvent({ type: "ProposalRejected", fields: { reason: ProposalReason } });
export const ProposalExpired = defineEvent({ type: "ProposalExpired", fields: {} });
export const ProposalForgotten = defineEvent({ type: "ProposalForgotten", fields: {} });

export const proposalEvents = [ProposalSubmitted, ProposalApproved, ProposalRejected, ProposalExpired, ProposalForgotten];
export type ProposalEvent = EventOf<(typeof proposalEvents)[number]>;
